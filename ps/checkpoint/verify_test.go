package checkpoint

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"
)

func TestAVerifierReadsABaseAgainWhenItIsModifiedOrDue(t *testing.T) {
	for _, modified := range []time.Duration{0, time.Second} {
		synctest.Test(t, func(t *testing.T) {
			dir, rows := t.TempDir(), make([]byte, 1<<20)
			write := func(name string, at time.Time) {
				name = filepath.Join(dir, name)
				if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o700), os.WriteFile(name, rows, 0o600), os.Chtimes(name, at, at)); err != nil {
					t.Fatal(err)
				}
			}
			base := Base{Name: "earlier/1/shard", Bytes: 1 << 20, SHA256: fmt.Sprintf("%x", sha256.Sum256(rows))}
			m := &Manifest{Job: "j", Run: "0000000000000001", Step: 2, Files: []File{{Name: "shard", Hi: 1<<64 - 1, Bytes: base.Bytes, SHA256: base.SHA256, Bases: []Base{base}}}}
			write(base.Name, time.Now())
			write(m.Name()+"/shard", time.Now())
			var v Verifier
			verify := func() error { return v.Verify(t.Context(), Join(dir, m.Name())) }
			if err := errors.Join(Commit(t.Context(), directory(dir), m), verify()); err != nil {
				t.Fatal(err)
			}
			rows[7] ^= 1
			write(base.Name, time.Now().Add(modified))
			if err := verify(); Lost(err) != (modified > 0) {
				t.Errorf("modified %s later: %v", modified, err)
			}
			time.Sleep(time.Minute) // virtual
			if err := verify(); !Lost(err) {
				t.Errorf("after a minute: %v", err)
			}
		})
	}
}
