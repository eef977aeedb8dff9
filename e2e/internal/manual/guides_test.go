//go:build linux

package manual

import (
	"slices"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/e2e/internal/tier"
)

// guide finds the examples of a page.
type guide struct {
	*testing.T
	page string
}

// example returns the one that has a text. Pairs of further texts replace what stands for the user's own places and numbers.
func (g guide) example(having string, replaced ...string) string {
	all := examples(g.T, "docs/"+g.page)
	at := slices.IndexFunc(all, func(block string) bool { return strings.Contains(block, having) })
	if at < 0 {
		g.Fatalf("%s has no example with %q", g.page, having)
	}
	return strings.NewReplacer(replaced...).Replace(all[at])
}

// helpers lets a script wait for a condition, and for servers that it has started in the background.
const helpers = `await() { for _ in $(seq 600); do "$@" && return; sleep 0.2; done; false; }
curl() { await command curl --fail --noproxy '*' "$@"; }
stop() { kill $!; wait $! || true; }
attach() { await grep -q 'export FATHOM' said; eval "$(grep 'export FATHOM' said)"; }`

func TestTheLaterExamplesOfTheGuidesRun(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	dir := tutorialFiles(t)
	const days = `mkdir clicks; head -5000 clicks.csv > clicks/2026-12-17.csv; sed 2,5000d clicks.csv > next.csv`

	g := guide{t, "incremental-training.md"}
	run(t, dir, helpers, days,
		g.example("clicks/ --follow", "--follow", "--follow --set gate.enabled=false 2> said &"), "attach",
		"await test -e clicks-run/models/000001/result.json", "cp next.csv clicks/2026-12-18.csv",
		"await test -e clicks-run/models/000002/result.json", "cp -R clicks-run/models models",
		g.example("leave-out"), "stop")

	g.page = "serving.md"
	const ready = "curl localhost:8080/v2/health/ready"
	run(t, dir, helpers, `echo '{"records": [{"user": "u17", "page": "p3", "city": "city2", "price": 12.5}]}' > request.json`,
		g.example("--table-cache", "s3://models/clicks", "models", "/var/cache/fathom", "cache &"), ready, "stop",
		g.example("--log-keep", "impression_id", "impression_id &"), ready, "stop",
		g.example("canary", "11", "1", "12", "2", "models/stable", "models/stable &"), "stop",
		g.example("certs create", "scores.example.net", "localhost", " :808", " localhost:808", "--credentials serve", "--credentials serve &"), "stop",
		g.example("store back", "s3://models/clicks", "models"))
}
