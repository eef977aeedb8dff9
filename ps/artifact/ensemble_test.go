package artifact

import (
	"errors"
	"testing"
)

func ensembleText(t testing.TB, members int, change func(*Ensemble)) []byte {
	e := &Ensemble{Format: formatEnsemble, Members: make([]Version, members)}
	e.StateHash = EnsembleHash(e.Members)
	change(e)
	text, err := seal(e)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

func TestEnsembleIsNoSingleModel(t *testing.T) {
	for name, c := range map[string]struct {
		text []byte
		want error
	}{
		"sound":        {ensembleText(t, 2, func(*Ensemble) {}), ErrEnsemble},
		"one member":   {ensembleText(t, 1, func(*Ensemble) {}), ErrDamaged},
		"too many":     {ensembleText(t, MembersMax+1, func(*Ensemble) {}), ErrDamaged},
		"another hash": {ensembleText(t, 2, func(e *Ensemble) { e.Members[1].StateHash = "1" }), ErrDamaged},
		"newer":        {ensembleText(t, 2, func(e *Ensemble) { e.Format++ }), ErrFormat},
	} {
		if _, err := parseManifest(c.text); !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want %v", name, err, c.want)
		}
	}
}

func FuzzEnsemble(f *testing.F) {
	f.Add(ensembleText(f, 2, func(*Ensemble) {}))
	f.Fuzz(func(t *testing.T, text []byte) {
		if e, _ := parseEnsemble(text); e != nil && (len(e.Members) < 2 || len(e.Members) > MembersMax) {
			t.Errorf("%d members are accepted", len(e.Members))
		}
	})
}
