package dataset

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
)

// Register exports the set's metrics until unregister is called; one registry
// takes one set at a time.
func (s *Set) Register(reg prometheus.Registerer) (unregister func(), err error) {
	c := prometheus.CollectorFunc(s.collect)
	if err := reg.Register(c); err != nil {
		return nil, err
	}
	return func() { reg.Unregister(c) }, nil
}

// collect reads the counters only when they are asked for, so reading data costs nothing for them.
func (s *Set) collect(ch chan<- prometheus.Metric) {
	desc := func(name, help string, labels ...string) *prometheus.Desc {
		return prometheus.NewDesc("fathom_dataset_"+name, help, labels, nil)
	}
	cache := s.cache
	cache.mu.Lock()
	used := cache.used
	cache.mu.Unlock()
	gauge, counter := prometheus.GaugeValue, prometheus.CounterValue
	ch <- prometheus.MustNewConstMetric(desc("cache_bytes", "Memory of the decoded blocks in the cache."), gauge, float64(used))
	ch <- prometheus.MustNewConstMetric(desc("cache_hits_total", "Blocks that were read from the cache."), counter, float64(cache.hits.Load()))
	ch <- prometheus.MustNewConstMetric(desc("cache_misses_total", "Blocks that had to be decoded."), counter, float64(cache.misses.Load()))
	ch <- prometheus.MustNewConstMetric(desc("cache_evictions_total", "Blocks dropped from the cache for others."), counter, float64(cache.evictions.Load()))
	ch <- prometheus.MustNewConstMetric(desc("bad_records", "Bad records that are left out."), gauge, float64(s.badRecords))
	for _, name := range schema.SplitNames {
		if p := s.splits[name]; p != nil {
			ch <- prometheus.MustNewConstMetric(desc("rows", "Rows of a split, without bad records.", "split"), gauge, float64(p.Rows()), name)
		}
	}
}
