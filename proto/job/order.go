package job

// OrderTime is the order in which an epoch passes the training files one after the other.
const OrderTime = "time"

// PartsMax bounds the files of a training split in the order of time: a year of hours.
const PartsMax = 10_000

// InTime reports whether the training files are parts, which are scored and then trained on
// one after the other.
func (d *Data) InTime() bool { return d.Order == OrderTime }

// order refuses what decides by validations, or by passing the data again: in the order of
// time a part is new only once, and the last ones matter most.
func (c *checker) order(j *Job) {
	if !j.Spec.Data.InTime() {
		return
	}
	t := &j.Spec.Train
	const why = "spec.data.order: time passes the data once, to the newest: "
	for _, set := range []struct {
		path  string
		given bool
	}{
		{"spec.train.epochs", t.Epochs > 1},
		{"spec.train.monitor.per_epoch", t.Monitor.PerEpoch > 1},
		{"spec.train.plateau", t.Plateau != nil},
		{"spec.train.early_stopping", t.EarlyStopping != nil},
		{"spec.train.restore_best", t.RestoreBest},
	} {
		if set.given {
			c.fault(set.path, why+"remove it, or the order")
		}
	}
	if j.Spec.Search != nil {
		c.fault("spec.search", why+"search in a job without an order, and continue from its model with --from")
	}
}
