//go:build linux && external

// Package kubernetes tests fathom on a real cluster, with the commands of docs/kubernetes.md.
// That page says what the tests need.
package kubernetes

import (
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/fathom-train/fathom/e2e/process"
	"github.com/fathom-train/fathom/ps/bucket"
)

func TestMain(m *testing.M) { os.Exit(process.Main(m)) }

// limit is when something has failed that does not come.
const limit = 15 * time.Minute

// site is a namespace of the cluster with the Pod Security standard restricted, a folder of the
// bucket, and a shell in which the user has only the rights of deploy/examples/rights.yaml.
type site struct {
	t         *testing.T
	dir, name string
	env       []string
}

// need returns a variable, without which the test is skipped.
func need(t *testing.T, name string) string {
	t.Helper()
	if os.Getenv(name) == "" {
		t.Skipf("%s is not set: docs/kubernetes.md says how to run this test on a cluster", name)
	}
	return os.Getenv(name)
}

func newSite(t *testing.T) *site {
	admin, image := need(t, "KUBECONFIG"), need(t, "FATHOM_TEST_IMAGE")
	if store := need(t, "FATHOM_TEST_BUCKET"); !strings.HasPrefix(store, "s3://") || strings.Contains(store, "http://") {
		t.Fatalf("FATHOM_TEST_BUCKET is %s, but must be an s3:// URL that is reached over HTTPS", store)
	}
	s := &site{t: t, dir: t.TempDir(), name: "fathom-test-" + strings.ToLower(rand.Text()[:6])}
	examples, err := filepath.Abs("../../deploy/examples")
	s.check(err)
	s.check(os.Symlink(process.Binary(t), filepath.Join(s.dir, "fathom")))
	s.check(os.Symlink(process.Binary(t), filepath.Join(s.dir, "kubectl-fathom")))
	s.env = append(os.Environ(), "PATH="+s.dir+":"+os.Getenv("PATH"), "FATHOM_RUNS="+t.TempDir(), "ADMIN="+admin, "KUBECONFIG="+filepath.Join(s.dir, "user.conf"),
		"NS="+s.name, "IMAGE="+image, "EXAMPLES="+examples, "DATA="+s.url("data"), "MODELS="+s.url("models"), "SITE="+strings.Join(siteFlags(), " "))
	s.quiet(`export KUBECONFIG=$ADMIN; kubectl create namespace $NS`)
	t.Cleanup(func() {
		if t.Failed() {
			out, _ := s.try(`KUBECONFIG=$ADMIN; kubectl get pods,pvc -o wide -n $NS; kubectl logs -n $NS --prefix --tail 25 -l app.kubernetes.io/component=coordinator`)
			t.Log(out)
		}
		// Pods that outlive their Job can keep a namespace from going.
		s.quiet(`KUBECONFIG=$ADMIN; kubectl delete jobs --all -n $NS --cascade=foreground --timeout 2m; kubectl delete namespace $NS --wait=false`)
	})
	s.quiet(`export KUBECONFIG=$ADMIN
		kubectl label namespace $NS pod-security.kubernetes.io/enforce=restricted
		kubectl apply -n $NS -f $EXAMPLES/rights.yaml
		kubectl config view --raw --flatten --minify > user.conf
		token=$(kubectl create token fathom -n $NS --duration 2h)
		export KUBECONFIG=user.conf
		kubectl config set-credentials fathom-test --token "$token"
		kubectl config set-context --current --user fathom-test --namespace $NS
		kubectl create secret generic store --from-env-file <(env | grep -E '^AWS_(ACCESS_KEY_ID|SECRET_ACCESS_KEY|SESSION_TOKEN|REGION|EC2_METADATA_DISABLED)=')
		[ -z "${SSL_CERT_FILE-}" ] || kubectl create secret generic store-ca --from-file=ca.crt=$SSL_CERT_FILE`)
	return s
}

// siteFlags give pods the test's own access to the bucket.
func siteFlags() []string {
	if os.Getenv("SSL_CERT_FILE") == "" {
		return []string{"--env-secret=store"}
	}
	return []string{"--env-secret=store", "--ca-secret=store-ca"}
}

func (s *site) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// url is that of something in the test's folder of the bucket.
func (s *site) url(path string) string {
	place, settings, _ := strings.Cut(os.Getenv("FATHOM_TEST_BUCKET"), "?")
	return strings.TrimSuffix(strings.TrimSuffix(place, "/")+"/"+s.name+"/"+path+"?"+settings, "?")
}

// write makes a file in the shell's folder.
func (s *site) write(name, text string) {
	s.t.Helper()
	s.check(os.MkdirAll(filepath.Dir(filepath.Join(s.dir, name)), 0o700))
	s.check(os.WriteFile(filepath.Join(s.dir, name), []byte(text), 0o600))
}

// object returns the store of the test's folder, and the key of a path in it.
func (s *site) object(path string) (*bucket.Store, string) {
	s.t.Helper()
	at, err := bucket.Parse(s.url(path))
	s.check(err)
	store, err := bucket.Connect(s.t.Context(), at, slog.Default())
	s.check(err)
	return store, at.Path
}

func (s *site) put(path, text string) {
	s.t.Helper()
	store, key := s.object(path)
	s.check(store.Write(s.t.Context(), key, 0, func(w io.Writer) error { _, err := io.WriteString(w, text); return err }))
}

// get returns the text of an object, or else why there is none.
func (s *site) get(path string) string {
	s.t.Helper()
	store, key := s.object(path)
	r, err := store.Read(s.t.Context(), key)
	if err != nil {
		return err.Error()
	}
	defer r.Close()
	text, err := io.ReadAll(r)
	s.check(err)
	return string(text)
}

func (s *site) command(ctx context.Context, script string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "bash", "-euo", "pipefail", "-c", script)
	cmd.Dir, cmd.Env, cmd.WaitDelay = s.dir, s.env, time.Second
	return cmd
}

// try runs a script, and returns all that it printed.
func (s *site) try(script string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), limit) // the test's own has ended when it cleans up
	defer cancel()
	out, err := s.command(ctx, script).CombinedOutput()
	return string(out), err
}

// quiet runs a script that must succeed.
func (s *site) quiet(script string) string {
	s.t.Helper()
	out, err := s.try(script)
	if err != nil {
		s.t.Fatalf("$ %s\n%s%v", script, out, err)
	}
	return out
}

// run is quiet for a step of the story: it logs the command, and the lines that show the
// patterns, in their order. It returns the last match, or its group.
func (s *site) run(script string, patterns ...string) string {
	s.t.Helper()
	out := s.quiet(script)
	found, missing := s.shows(script, out, patterns)
	if missing != "" {
		s.t.Fatalf("$ %s\nlacks %q:\n%s", script, missing, out)
	}
	return found
}

// await repeats a script, which may fail, until it shows the patterns.
func (s *site) await(script string, patterns ...string) string {
	s.t.Helper()
	return s.awaitText(script, func() string { out, _ := s.try(script); return out }, patterns...)
}

func (s *site) awaitText(script string, look func() string, patterns ...string) string {
	s.t.Helper()
	tick, deadline := time.Tick(2*time.Second), time.After(limit)
	for {
		out := look()
		found, missing := s.shows(script, out, patterns)
		if missing == "" {
			return found
		}
		select {
		case <-tick:
		case <-deadline:
			s.t.Fatalf("$ %s\nstill lacks %q:\n%s", script, missing, out)
		}
	}
}

func (s *site) shows(script, out string, patterns []string) (found, missing string) {
	s.t.Helper()
	told := fmt.Sprintf("%s $ %s", time.Now().Format(time.TimeOnly), script)
	for _, pattern := range patterns {
		at := regexp.MustCompile(`(?m)^.*?(` + pattern + `).*$`).FindStringSubmatchIndex(out)
		if at == nil {
			return "", pattern
		}
		told, found, out = told+"\n"+out[at[0]:at[1]], out[at[len(at)-2]:at[len(at)-1]], out[at[1]:]
	}
	s.t.Log(told)
	return found, ""
}
