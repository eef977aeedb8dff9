package rules

import (
	"path/filepath"
	"strings"
	"testing"
)

// unconfined has the packages and files that open files without an allowlist, and why no submitter chooses their paths.
var unconfined = map[string]string{
	"ps":                                        "a server's own data directory",
	"ps/replica":                                "the same",
	"ps/machine":                                "the kernel's files",
	"ps/filelock":                               "this test checks its callers",
	"ps/newfile":                                "it only creates files, in folders that its callers have checked",
	"ps/bucket/allowlist.go":                    "the allowlist itself",
	"ps/internal/durable":                       "a folder is opened to sync it",
	"ps/checkpoint/lock.go":                     "the folder has been checked, and no link is followed",
	"ps/artifact/write.go":                      "a folder is opened to sync it",
	"coordinator/store":                         "etcd's own certificates",
	"coordinator/internal/tracetest":            "tests",
	"worker/waiting.go":                         "a folder is only probed",
	"worker/budget/census.go":                   "scratch files",
	"worker/budget/compact.go":                  "scratch files",
	"worker/trained/write.go":                   "the folder that a command exports to",
	"worker/finish/finish.go":                   "the same",
	"worker/finish/exporter.go":                 "scratch files",
	"worker/dataset/write.go":                   "the output of a command",
	"worker/dataset/internal/columnstest":       "tests",
	"worker/dataset/internal/storage/cache.go":  "the disk cache",
	"worker/dataset/internal/storage/derive.go": "the same",
	"worker/dataset/internal/storage/notes.go":  "the same",
	"worker/dataset/internal/storage/pieces.go": "the same",

	"worker/dataset/internal/storage/scratch.go":  "the same",
	"worker/dataset/internal/storage/handover.go": "the same",
	"worker/scoring/engine":                       "the inference server, which runs no job",
	"worker/scoring/internal/mapped":              "the same",
}

// TestJobsOpenFilesThroughTheirAllowlist fails when the processes of a cluster get a new way to open a file that a submitter's allowlist does
// not see. A path that has forgotten to take the allowlist along fails TestColleaguesShareACluster.
func TestJobsOpenFilesThroughTheirAllowlist(t *testing.T) {
	wanted := map[string][]string{
		"os":                   {"Open", "OpenFile", "ReadFile", "DirFS", "OpenRoot", "OpenInRoot"},
		module + "ps/filelock": {"OpenFile"},
		module + "ps/artifact": {"Open", "ReadManifest"},
	}
	needed := map[string]bool{}
	for _, p := range listPackages(t) {
		if top, _, _ := strings.Cut(p.name(), "/"); top != "ps" && top != "worker" && top != "coordinator" {
			continue
		}
		for _, name := range p.GoFiles {
			for _, use := range selectors(t, filepath.Join(p.Dir, name), wanted) {
				needed[p.name()] = true
				needed[p.name()+"/"+name] = true
				if unconfined[p.name()] == "" && unconfined[p.name()+"/"+name] == "" {
					t.Errorf("%s: %s passes no allowlist: use bucket.AllowlistOf(ctx).Open, or a function that takes the context", use.at, use.name)
				}
			}
		}
	}
	for place := range unconfined {
		if !needed[place] {
			t.Errorf("%s opens no file any more: take it off the list", place)
		}
	}
}
