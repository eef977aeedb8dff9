package job

import "slices"

// The versions of the sample order (Data.ShuffleVersion). They differ only for a training split that is larger than a
// shuffle window.
const (
	// ShuffleByWindow mixes all lanes' samples from one window, so that every worker reads all data. 0 means the same.
	ShuffleByWindow = 1
	// ShuffleByLane gives every lane records of its own.
	ShuffleByLane = 2
)

// autoShuffle is open in every new job, so that Like leaves a job that has begun with the order that it has.
const autoShuffle = "data.shuffle_version"

// generatedWindows is up to how many windows of synthetic data every worker generates all of them, which reads nothing.
const generatedWindows = 4

// shuffleFor returns the version for a training split of so many rows. Where it makes no difference there is none, and the
// job keeps the digest that earlier releases gave it.
func (d *Data) shuffleFor(rows int64) int {
	most := d.ShuffleWindowRows
	if d.Format == FormatSynthetic {
		most *= generatedWindows
	}
	if rows > most {
		return ShuffleByLane
	}
	return 0
}

// SharesData reports whether every worker is to read only its share of the data, if they are large.
func (j *Job) SharesData() bool {
	return j.Spec.Data.ShuffleVersion >= ShuffleByLane ||
		j.Spec.Data.Format != FormatSynthetic && slices.Contains(j.Spec.Auto, autoShuffle) // the rows of files are not known yet
}
