package store

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// The only member does not wait for its timer, neither at its first start nor later.
func TestMemberAloneElectsItself(t *testing.T) {
	c, err := embeddedConfig(smallServer(t, t.TempDir()))
	if err != nil {
		t.Fatal(err)
	}
	c.TickMs, c.ElectionMs, c.InitialElectionTickAdvance = 10_000, 50_000, false // the most that etcd allows
	for range 2 {
		file := filepath.Join(t.TempDir(), "log")
		if _, err := embeddedLog(c, file); err != nil {
			t.Fatal(err)
		}
		server, err := start(testContext(t), c, slog.Default())
		if err != nil {
			t.Fatal(err)
		}
		server.Close()
		if log, err := os.ReadFile(file); err != nil || !strings.Contains(string(log), "received MsgTimeoutNow") {
			t.Errorf("the timer has begun the election: %v\n%s", err, log)
		}
	}
}

func TestMemberAloneThatWasKilledBeforeItsFirstEntryStarts(t *testing.T) {
	c, err := embeddedConfig(smallServer(t, t.TempDir()))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := embeddedLog(c, filepath.Join(t.TempDir(), "log")); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(c.Validate(), createLog(c, 1, 2)); err != nil {
		t.Fatal(err)
	}
	server, err := start(testContext(t), c, slog.Default())
	if err != nil {
		t.Fatal(err)
	}
	server.Close()
	if emptyLog(filepath.Join(c.Dir, "member", "wal")) {
		t.Error("the log of a member that has served counts as empty")
	}
}
