package store

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// The only member does not wait for its timer at its first start. Later it must, because raft may panic during the replay of its log.
func TestMemberAloneElectsItself(t *testing.T) {
	c, err := embeddedConfig(smallServer(t, t.TempDir()))
	if err != nil {
		t.Fatal(err)
	}
	tick, election := c.TickMs, c.ElectionMs
	c.TickMs, c.ElectionMs, c.InitialElectionTickAdvance = 10_000, 50_000, false // the most that etcd allows
	for _, early := range []bool{true, false} {
		file := filepath.Join(t.TempDir(), "log")
		if _, err := embeddedLog(c, EmbeddedConfig{LogFile: file}); err != nil {
			t.Fatal(err)
		}
		server, err := start(testContext(t), c, slog.Default())
		if err != nil {
			t.Fatal(err)
		}
		server.Close()
		if log, err := os.ReadFile(file); err != nil || strings.Contains(string(log), "received MsgTimeoutNow") != early {
			t.Errorf("want an early election: %v (error: %v)\n%s", early, err, log)
		}
		c.TickMs, c.ElectionMs = tick, election
	}
}

func TestMemberAloneThatWasKilledBeforeItsFirstEntryStarts(t *testing.T) {
	c, err := embeddedConfig(smallServer(t, t.TempDir()))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := embeddedLog(c, EmbeddedConfig{LogFile: filepath.Join(t.TempDir(), "log")}); err != nil {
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
