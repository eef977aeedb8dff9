package dataset

import "testing"

func TestOnlyAnotherTableExportsTheWaitingDaysAgain(t *testing.T) {
	day := func(location string, n int64) timedFile {
		return timedFile{location: location, oldest: n * 86400, newest: n*86400 + 86399}
	}
	waiting := []timedFile{day("/monday/dt=8/a", 8), day("/monday/dt=9/a", 9)}
	for name, c := range map[string]struct {
		files []timedFile
		again bool
	}{
		"all days in another table":  {[]timedFile{day("/tuesday/8", 8), day("/tuesday/9", 9), day("/tuesday/10", 10)}, true},
		"some days in another table": {[]timedFile{day("/tuesday/9", 9), day("/tuesday/10", 10)}, false},
		"more parts in the same":     {[]timedFile{day("/monday/dt=8/c=fr/a", 8), day("/monday/dt=9/b", 9)}, false},
	} {
		if got := exportedAgain(waiting, c.files); got != c.again {
			t.Errorf("%s: %v", name, got)
		}
	}
}
