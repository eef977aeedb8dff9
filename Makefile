# `make` lists the targets.
help:
	@grep -E '^[a-z0-9-]+:.*##' $(MAKEFILE_LIST) | sed 's/:.*## /\t/'

# The Python package and CI compile with these flags too, so that each package is compiled once. Without tables for
# debuggers, the first build is quicker. Stack traces and profiles keep their names. With GOGC, the compiler collects less often.
flags := -trimpath -gcflags=all=-dwarf=false
lean := -tags=s3only,nooperator
# Two packages are at work for every processor, because some tests wait for timers. Building one can take 2 GB, so 8 is the most.
packages = -p $$(getconf _NPROCESSORS_ONLN | awk '{ print ($$1 < 4 ? 2 * $$1 : 8) }')
compile = CGO_ENABLED=0 GOGC=400 go build $(packages) $(flags) -ldflags=-s
# Some tests call Go themselves, so they get the flags through the environment.
testing := CGO_ENABLED=0 GOGC=400 GOFLAGS='$(flags) $(lean)'
# By default, a package would run a test for every processor at once, and each may train a model or start a cluster.
parallel = $(packages) -parallel 4

build: ## build the static binary bin/fathom, without the operator and the clients of Google Cloud Storage and Azure
	$(compile) $(lean) -o bin/fathom ./cmd/fathom

full: ## build bin/fathom with everything
	$(compile) -o bin/fathom ./cmd/fathom

TAG ?= registry.example/fathom:dev
image: ## write container images for amd64 and arm64 to bin/image (TAG=name:tag), without a daemon
	GOARCH=amd64 $(compile) -o bin/fathom-amd64 ./cmd/fathom
	GOARCH=arm64 $(compile) -o bin/fathom-arm64 ./cmd/fathom
	go run ./cmd/image -out bin/image -tag $(TAG) bin/fathom-amd64 bin/fathom-arm64

release: ## write the archives, wheels and images for all platforms to bin/release, with checksums (needs micromamba)
	.ci/release

quick: ## what to run after an edit: the rules of the tree, and format, vet and the short tests of the packages that have changed
	$(testing) .ci/quick

check: ## for the whole tree: format, vet, staticcheck and the tests that start no processes
	.ci/run format rules vet static unit

test: ## run the tests that need only Go, with real processes that are killed; TESTFLAGS= flags of go test
	$(testing) go test -short -vet=off -timeout=30m $(parallel) $(TESTFLAGS) ./...

stress: ## find tests that fail on a busy machine: every test RUNS times (default 30), or those of PACKAGES
	.ci/stress $(or $(RUNS),30) $(or $(PACKAGES),./...)

sim: ## simulate SEEDS schedules of faults (default 1000), the first is FIRST, and a fifth as many in mode async
	cd e2e/sim && $(testing) go test -run 'TestSimulation$$|TestAsyncSimulation$$' -count=1 -timeout 0 -sim.seeds=$(or $(SEEDS),1000) -sim.first=$(or $(FIRST),1)

defects: ## build the system with deliberate defects and want the simulation to find each (a few minutes)
	cd e2e/sim && FATHOM_TESTS=long $(testing) go test -run TestDefectsAreFound -count=1 -timeout 0 -v

faults: ## kill and stop every role of a real cluster in every phase (about 10 minutes)
	FATHOM_TESTS=long $(testing) go test ./e2e -run 'TestFaults|TestDivergedReplicaIsNamed|TestDaysOnTwoKindsOfClusters' -count=1 -v -timeout 60m

race: ## run the tests of the concurrent packages under the race detector
	.ci/run race race-others

lint: ## check format, vet and staticcheck
	.ci/run format vet static

quickstart: build ## train the example on a local cluster
	bin/fathom run deploy/jobs/quickstart.yaml --workers 1 --ps 1

MODELS ?= $(filter-out search,$(patsubst deploy/jobs/frappe-%.yaml,%,$(wildcard deploy/jobs/frappe-*.yaml)))
three-seeds := [2021, 2022, 2023]
models: build ## train the Frappe jobs MODELS (default all) on the files in DATA, once per seed of SEEDS; CLUSTER= flags of fathom run
	@test -n "$(DATA)" || { echo 'make models DATA=DIR: say where train.csv, valid.csv and test.csv of Frappe are'; exit 2; }
	@for model in $(MODELS); do \
	  echo "== $$model"; \
	  bin/fathom run deploy/jobs/frappe-$$model.yaml --log-level warn --set spec.data.root=$(abspath $(DATA)) \
	    --set 'spec.train.seeds=$(or $(SEEDS),$(three-seeds))' $(or $(CLUSTER),--workers 2 --ps 3 --replicas 3) || exit 1; \
	done

quality: build ## the quality suite on the data sets in the folders DATA, or without them its quick part; FLAGS=--help (needs micromamba)
	"$$(.ci/tools python)/bin/python" -B e2e/measure/quality.py $(if $(DATA),--data $(DATA),--sets quick) $(FLAGS)

ci: ## run everything that a change must pass
	.ci/run

proto: ## regenerate the *.pb.go files (needs protoc, protoc-gen-go, protoc-gen-go-grpc)
	protoc --go_out=. --go_opt=module=github.com/fathom-train/fathom \
	  --go-grpc_out=. --go-grpc_opt=module=github.com/fathom-train/fathom proto/*.proto cmd/internal/serve/triton/*.proto

.PHONY: quick full quality check stress help build image release models test race lint quickstart ci proto sim defects faults
