package chaos

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"

	"github.com/fathom-train/fathom/proto/text/show"
)

// Report says what the faults did and whether the model is the same.
type Report struct {
	Job    string    `json:"job"`
	Seed   uint64    `json:"seed"`
	Faults []Outcome `json:"faults"`
	Slowed *Slowed   `json:"slowed,omitempty"`
	// Made is how many of the faults were made before the training ended.
	Made int `json:"made"`
	// Recovery is of the faults that held the training up.
	Recovery recovery       `json:"recovery_seconds"`
	Restarts map[string]int `json:"restarts"`
	Expected string         `json:"expected_hash"`
	Got      string         `json:"got_hash"`
	Same     bool           `json:"same"`
	// WallSeconds are of the undisturbed and of the disturbed run; 0: not run.
	UndisturbedSeconds float64 `json:"undisturbed_seconds,omitempty"`
	DisturbedSeconds   float64 `json:"disturbed_seconds"`
}

// recovery sums up how long training took to go on.
type recovery struct {
	Median float64 `json:"median"`
	Max    float64 `json:"max"`
}

func (r recovery) String() string {
	if r.Max == 0 {
		return "none has paused training for 0.2s or more"
	}
	return fmt.Sprintf("training continued after %.2fs (median), %.2fs (longest)", r.Median, r.Max)
}

// finish computes what follows from the rest.
func (r *Report) finish() {
	r.Same = r.Got == r.Expected && r.Got != ""
	var stalls []float64
	for _, o := range r.Faults {
		if o.Made {
			r.Made++
		}
		if o.Recovery > 0 {
			stalls = append(stalls, o.Recovery)
		}
	}
	if len(stalls) > 0 {
		slices.Sort(stalls)
		r.Recovery = recovery{Median: stalls[len(stalls)/2], Max: stalls[len(stalls)-1]}
	}
}

// Write shows the report to people.
func (r *Report) Write(w io.Writer) error {
	rows := [][]string{{"", "FAULT", "AT STEP", "EFFECT", "BACK AFTER"}}
	for i, f := range r.Faults {
		row := []string{strconv.Itoa(i + 1), f.Fault, "-", f.Effect, "-"}
		if f.Made {
			row[2] = strconv.FormatUint(f.Step, 10)
		}
		if f.Recovery > 0 {
			row[4] = fmt.Sprintf("%.2fs", f.Recovery)
		}
		rows = append(rows, row)
	}
	if len(r.Faults) > 0 {
		for _, line := range show.Columns("rlrlr", rows) {
			fmt.Fprintln(w, line)
		}
		fmt.Fprintf(w, "\n%d of %d faults made; %s\n", r.Made, len(r.Faults), r.Recovery)
	}
	if s := r.Slowed; s != nil {
		fmt.Fprintf(w, "%s ran for %.0f%% of the time\nstatus    %s\n", s.Process, 100*s.Speed, cmp.Or(s.Status, "did not name it"))
	}
	if r.UndisturbedSeconds > 0 {
		fmt.Fprintf(w, "undisturbed run %s, this one %s\n", show.Seconds(r.UndisturbedSeconds), show.Seconds(r.DisturbedSeconds))
	}
	verdict := "the same model"
	if !r.Same {
		verdict = "ANOTHER MODEL"
	}
	_, err := fmt.Fprintf(w, "hash      %s\nexpected  %s: %s\n", r.Got, r.Expected, verdict)
	return err
}
