package intake

import (
	"bytes"
	"encoding/json/jsontext"
	"testing"
	"time"
)

// FuzzLabelledRecords: whatever a request may have is stored as one line of JSON, which reads back as the same record.
func FuzzLabelledRecords(f *testing.F) {
	f.Add(`{"records": [{"fathom_id": 7, "y": {"click": true}, "time": "2026-04-08", "tags": ["a",` + "\n" + `"b"]}], "durable": false}`)
	f.Add(`{"records": [{"fathom_at_us": 5, "fathom_id": "a\u0062", "y.click": "1", "time": null}, {"fathom_id": "c", "y.click": 0}]}`)
	f.Add(`{"fathom_id":"a","y.click":1,"fathom_at_us":1,"fathom_seen_us":0,"fathom_requested":3}`)
	f.Fuzz(func(t *testing.T, body string) {
		s := &scanner{label: "y.click", time: "time"}
		records, _, err := s.request([]byte(body))
		if err != nil {
			r, err := s.line([]byte(body))
			if err != nil {
				return
			}
			records = []record{r}
		}
		for _, r := range records {
			r.at = max(r.at, 1)
			line := r.appendLine(nil)
			if bytes.Count(line, []byte("\n")) != 1 || !jsontext.Value(line).IsValid(jsontext.AllowDuplicateNames(true)) {
				t.Fatalf("%q is no line of JSON", line)
			}
			back, err := s.line(line)
			if err != nil || back.id != r.id || back.label != r.label || back.time != r.time || !bytes.Equal(back.appendLine(nil), line) {
				t.Fatalf("%q is read as %+v: %v", line, back, err)
			}
		}
	})
}

func TestWrongClocksDoNotSetTheTimeOfReceipt(t *testing.T) {
	const minute, year = 60e6, 365 * 86400e6
	now := time.Now()
	replayed := now.UnixMicro() - 10*year
	var c clock
	for i := range int64(20) {
		c.note(1, replayed+i*minute, now)
		if i%5 == 0 {
			c.note(1, replayed+year, now)
		}
	}
	seen := replayed + 19*minute
	records := []record{{at: replayed}, {at: replayed + year}, {}}
	c.stamp(records, now)
	for i, want := range []int64{replayed, seen, seen} {
		if r := records[i]; r.at != want || r.seen != seen {
			t.Errorf("record %d has the times %d and %d, want %d and %d", i, r.at, r.seen, want, seen)
		}
	}
	later := now.Add(time.Hour)
	live := []record{{at: now.UnixMicro()}}
	if c.stamp(live, later); live[0].at != now.UnixMicro() || live[0].seen != later.UnixMicro() {
		t.Errorf("without requests, a live record has %+v, want the machine's time as that of its receipt", live[0])
	}
}
