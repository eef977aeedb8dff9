package coordinator

import (
	"time"

	"github.com/fathom-train/fathom/coordinator/follower"
	"github.com/fathom-train/fathom/proto"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
)

// metrics of one coordinator; those of jobs and nodes exist only while it leads. That is why
// some are vectors without labels: a plain gauge cannot be taken away.
type metrics struct {
	leads            prometheus.Gauge
	nodes            *prometheus.GaugeVec
	reports          *prometheus.CounterVec
	orders           prometheus.Counter
	reassignments    prometheus.Counter
	overtaken        prometheus.Counter
	phaseChanges     *prometheus.CounterVec
	writeSeconds     prometheus.Histogram
	step             *prometheus.GaugeVec
	samplesPerSecond *prometheus.GaugeVec
	loss             *prometheus.GaugeVec
	concentrated     *prometheus.GaugeVec
	outage           *prometheus.GaugeVec
	short            *prometheus.GaugeVec
	culprits         flags
	unstarted        flags
	scores           *prometheus.GaugeVec
	filesWaiting     *prometheus.GaugeVec
	filesHeldBack    *prometheus.GaugeVec
	// days has the gauges of the follower's history, by their names in follower.DayGauges.
	days map[string]*prometheus.GaugeVec

	checkpoints       *prometheus.CounterVec
	checkpointSeconds prometheus.Histogram
}

func newMetrics(reg prometheus.Registerer) *metrics {
	gauge := func(name, help string, labels ...string) *prometheus.GaugeVec {
		return promauto.With(reg).NewGaugeVec(prometheus.GaugeOpts{Name: "fathom_coordinator_" + name, Help: help}, labels)
	}
	counter := func(name, help string) prometheus.Counter {
		return promauto.With(reg).NewCounter(prometheus.CounterOpts{Name: "fathom_coordinator_" + name, Help: help})
	}
	m := &metrics{
		leads:         promauto.With(reg).NewGauge(prometheus.GaugeOpts{Name: "fathom_coordinator_leader", Help: "1 while this coordinator leads."}),
		nodes:         gauge("nodes", "Living members.", "role"),
		reports:       promauto.With(reg).NewCounterVec(prometheus.CounterOpts{Name: "fathom_coordinator_reports_total", Help: "Reports of members."}, []string{"role"}),
		orders:        counter("orders_total", "Orders whose content was new."),
		reassignments: counter("reassignments_total", "Times lanes or blocks moved between workers."),
		overtaken:     counter("lanes_overtaken_total", "Lanes given to a second worker because the first fell behind."),
		phaseChanges:  promauto.With(reg).NewCounterVec(prometheus.CounterOpts{Name: "fathom_coordinator_phase_changes_total", Help: "Phases entered by jobs."}, []string{"phase"}),
		writeSeconds: promauto.With(reg).NewHistogram(prometheus.HistogramOpts{Name: "fathom_coordinator_store_write_seconds",
			Help: "Duration of writes to the store.", Buckets: prometheus.ExponentialBuckets(0.0005, 2, 14)}),
		step:             gauge("job_step", "Last global step applied by every shard of the active job."),
		samplesPerSecond: gauge("job_samples_per_second", "Training speed of the active job."),
		loss:             gauge("job_loss", "Mean training loss of the last steps of the active job."),
		outage:           gauge("storage_wait_seconds", "How long training or publishing has stood still because an object store or a volume is away, or refuses a model."),
		short:            gauge("job_shards_lacking_replicas", "Shards of the active job that have fewer replicas in service than it asks for."),
		culprits:         flags{GaugeVec: gauge("node_trouble", "1 for a server or worker that is gone, avoided or slow.", "member", "trouble")},
		unstarted:        flags{GaugeVec: gauge("job_start_blocked", "1 for a job that cannot start for want of servers or workers.", "training_job")},
		scores:           gauge("job_score", "Newest scores of the active job.", "split", "score"),
		concentrated:     gauge("job_concentrated_shards", "Replicated shards of the active job that have most of their replicas on one host, or in one of several zones.", "domain"),
		filesWaiting:     promauto.With(reg).NewGaugeVec(prometheus.GaugeOpts{Name: "fathom_follow_files_waiting", Help: "Files that have arrived and wait to be trained on or published."}, nil),
		filesHeldBack:    promauto.With(reg).NewGaugeVec(prometheus.GaugeOpts{Name: "fathom_follow_files_held_back", Help: "Files that wait for a person, because they failed the publishing gate or their job failed."}, nil),
		checkpoints:      promauto.With(reg).NewCounterVec(prometheus.CounterOpts{Name: "fathom_coordinator_checkpoints_total", Help: "Checkpoints by outcome."}, []string{"outcome"}),
		checkpointSeconds: promauto.With(reg).NewHistogram(prometheus.HistogramOpts{Name: "fathom_coordinator_checkpoint_seconds",
			Help: "Time from the order to the manifest.", Buckets: prometheus.ExponentialBuckets(0.1, 2, 15)}),
	}
	m.days = map[string]*prometheus.GaugeVec{}
	for name, help := range follower.DayGauges {
		m.days[name] = promauto.With(reg).NewGaugeVec(prometheus.GaugeOpts{Name: "fathom_follow_" + name, Help: help}, nil)
	}
	for _, outcome := range []string{"done", "failed"} { // a rate begins with a 0
		m.checkpoints.WithLabelValues(outcome)
	}
	return m
}

// stepDown drops what only a leader knows, so that no old value stands beside the next leader's.
func (m *metrics) stepDown() {
	for _, g := range []*prometheus.GaugeVec{m.nodes, m.step, m.samplesPerSecond, m.loss, m.outage, m.scores, m.concentrated, m.short, m.culprits.GaugeVec, m.unstarted.GaugeVec, m.filesWaiting, m.filesHeldBack} {
		g.Reset()
	}
	m.setDays(nil)
	m.leads.Set(0)
}

// setDays sets the gauges that have a value, and takes the others away.
func (m *metrics) setDays(values map[string]float64) {
	for name, gauge := range m.days {
		if value, ok := values[name]; ok {
			gauge.WithLabelValues().Set(value)
		} else {
			gauge.Reset()
		}
	}
}

// observe brings the gauges and the run's progress up to date.
func (l *leader) observe(now time.Time) {
	for _, role := range []string{rolePS, roleWorker} {
		l.metrics.nodes.WithLabelValues(role).Set(float64(len(l.live(role, now))))
	}
	if waiting, heldBack, ok := l.follower.Backlog(); ok {
		l.metrics.filesWaiting.WithLabelValues().Set(float64(waiting))
		l.metrics.filesHeldBack.WithLabelValues().Set(float64(heldBack))
	} else {
		l.metrics.filesWaiting.Reset()
		l.metrics.filesHeldBack.Reset()
	}
	l.metrics.setDays(l.follower.Gauges())
	r := l.active()
	if r == nil || len(r.position.status.GetScores()) == 0 {
		l.metrics.scores.Reset()
	}
	l.observeTrouble(r, now)
	var hosts, zones []string
	if r != nil {
		hosts, zones = l.concentrated(r)
	}
	l.metrics.concentrated.WithLabelValues("host").Set(float64(len(hosts)))
	l.metrics.concentrated.WithLabelValues("zone").Set(float64(len(zones)))
	if r == nil {
		l.metrics.step.WithLabelValues().Set(0)
		l.metrics.samplesPerSecond.WithLabelValues().Set(0)
		l.metrics.loss.WithLabelValues().Set(0)
		return
	}
	if r.located() && !l.settling(r, now) { // the first point must be where the shards were
		r.progress.NoteSamples(now, r.samples(r.step()))
	}
	l.metrics.step.WithLabelValues().Set(float64(r.step()))
	l.metrics.samplesPerSecond.WithLabelValues().Set(r.progress.Rate(now))
	l.metrics.loss.WithLabelValues().Set(r.progress.Loss())
	scores := r.position.status.GetScores()
	for _, s := range scores[max(0, len(scores)-3):] { // of every split the last one is among them
		for name, value := range s.Metrics() {
			l.metrics.scores.WithLabelValues(s.GetSplit(), name).Set(value)
		}
	}
}

// observeTrouble names what holds up the cluster, once a second. r may be nil.
func (l *leader) observeTrouble(r *run, now time.Time) {
	if now.Sub(l.observed) < time.Second {
		return
	}
	l.observed = now
	l.metrics.short.WithLabelValues().Set(float64(l.shortShards(r, now)))
	for _, n := range l.nodes {
		replicas, _ := l.holds(n.name, now)
		alive := n.alive(now)
		l.metrics.culprits.set(!alive && replicas > 0, n.name, "gone")
		l.metrics.culprits.set(alive && n.avoided(now), n.name, "avoided")
		l.metrics.culprits.set(alive && !n.avoided(now) && l.culprit(r, n, now) != "", n.name, "slow")
	}
	for _, e := range l.entries {
		starts := e.phase() == proto.Phase_PHASE_STARTING
		stuck := starts && (len(l.live(roleWorker, now)) == 0 || host{l}.Stranded(e.number))
		if !e.ended() {
			l.metrics.unstarted.set(stuck || (starts || e.phase() == proto.Phase_PHASE_PENDING) && !l.placeable(e, now), e.name)
		}
	}
	l.metrics.culprits.sweep()
	l.metrics.unstarted.sweep()
}

// flags is a gauge of 0 and 1 for things that come and go.
type flags struct {
	*prometheus.GaugeVec
	// The labels of the series that were set since the last sweep, and only before it.
	fresh, stale map[prometheus.Gauge][]string
}

func (f *flags) set(raised bool, labels ...string) {
	series := f.WithLabelValues(labels...)
	if raised {
		series.Set(1)
	} else {
		series.Set(0)
	}
	if f.fresh == nil {
		f.fresh = map[prometheus.Gauge][]string{}
	}
	f.fresh[series] = labels
	delete(f.stale, series)
}

// sweep deletes the series that were not set again. Deleting all first could restart an alert, whose scrape has missed its series.
func (f *flags) sweep() {
	for _, labels := range f.stale {
		f.DeleteLabelValues(labels...)
	}
	f.stale = f.fresh
	f.fresh = nil
}
