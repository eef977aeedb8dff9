package network

import (
	"fmt"
	"slices"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/compute/random"
	"github.com/fathom-train/fathom/compute/supernet"
	"github.com/fathom-train/fathom/compute/supernet/strategy"
	"github.com/fathom-train/fathom/proto/job"
)

// sampleGates is a stage of the input: it decides for every sample which dimensions of its
// embeddings the model sees (iHAS). It reads the keys of the sample and tensors of its own
// (a job calls them the selector), nothing that the training of the winner changes. In a
// supernet it is trained, and gates are open or closed one by one; in the winner a sample
// sees what its cluster has open.
//
// With x the codes of the fields, one behind the other, a gate is open where
//
//	gates.weight relu(hidden.weight x + hidden.bias) + gates.bias
//
// is above 0. The sample's cluster is the row of masks [clusters, fields x embedding_dim]
// from which the fewest of these gates differ, of equal ones the first. Dimensions that this
// row has at 0, and another row at 1, read as zero. The eight codes of a field are the bytes
// of the key, the lowest first, each as a signed number over 128, times the value; with
// several values they are summed, weighted as the rows are.
type sampleGates struct {
	net      *model.Selector
	first    int // id of its first tensor
	masks    int // id of the clusters' masks
	column   int // of the model, which is masked
	gates    int // of a sample: fields times the width of the column
	clusters int
	seed     uint64
	// learn is nil in the winner.
	learn *job.Gates
	start uint64 // the gates move behind this step

	codes, logits, p, z, plain []float32
	factors                    []float32 // [clusters, gates]
	bits                       []uint64  // of a sample
	// scored has the gates of the clusters that candidates are scored with, as the masks
	// have them; nil else.
	scored  []float32
	centres [][]uint64
	of      []int // the cluster of every sample
}

// addSampleGates adds them if the job has any. The tensors stand behind those of the model.
func (net *Network) addSampleGates() {
	j := net.cfg.Job
	selector, clusters := j.Selector()
	if selector == nil {
		return
	}
	c := &sampleGates{net: selector, first: len(net.sizes), clusters: clusters, seed: j.Spec.Train.Seed}
	for i, col := range net.columns {
		if col.Name == model.Embedding {
			c.column, c.gates = i, len(j.Spec.Data.ResolvedFields())*col.Width
		}
	}
	for _, p := range j.SelectorParams() {
		net.sizes, net.names = append(net.sizes, p.Size()), append(net.names, p.Name)
	}
	c.masks = len(net.sizes) - 1
	c.bits = make([]uint64, supernet.Words(c.gates))
	if j.Spec.Search != nil {
		c.learn = j.Spec.Search.Gates
		c.start = net.cfg.Start + uint64(float64(c.learn.Warmup)*float64(j.Steps(net.train.Rows())))
	}
	net.search.sampleGates, net.ofInput = c, append(net.ofInput, c)
}

// tensors are those of the network among all dense ones.
func (c *sampleGates) tensors(dense [][]float32) [][]float32 { return dense[c.first:c.masks] }

// decide computes the logits of all samples' gates.
func (c *sampleGates) decide(s *Slot, train bool) {
	n := s.Data.N
	c.codes, c.logits = Grow(c.codes, n*s.Data.Fields*embedding.Codes), Grow(c.logits, n*c.gates)
	s.samples().Codes(c.codes)
	c.net.Forward(c.tensors(s.Dense), c.logits, c.codes, n, train)
}

// open draws the gates of a supernet in training; else they are open by their logits.
func (c *sampleGates) open(s *Slot, input [][]float32, train bool) {
	switch {
	case c.scored != nil:
		c.openClusters(s, input[c.column], c.scored)
	case c.learn == nil:
		c.openClusters(s, input[c.column], s.Dense[c.masks])
	case !train:
		c.decide(s, false)
		for i, l := range c.logits {
			if !(l > 0) {
				input[c.column][i] = 0
			}
		}
	case s.Step > c.start:
		c.decide(s, true)
		c.p, c.z = Grow(c.p, len(c.logits)), Grow(c.z, len(c.logits))
		kernel.SigmoidSlice(c.p, c.logits)
		supernet.DrawGates(c.z, c.p, random.Stream(c.seed, random.Gates, s.Step, uint64(s.Lane), 0))
		c.plain = append(c.plain[:0], input[c.column]...)
		kernel.Mul(input[c.column], c.plain, c.z)
	}
}

func (c *sampleGates) gradient(s *Slot, dInput [][]float32) {
	for i := c.first; i <= c.masks; i++ {
		clear(s.DDense[i])
	}
	d := dInput[c.column]
	switch {
	case c.learn == nil:
		c.mask(d)
	case s.Step > c.start:
		kernel.Mul(c.plain, d, c.plain) // the gradients of the gates
		kernel.Mul(d, d, c.z)
		supernet.GateGradient(c.plain, c.p, c.gates, c.learn.Penalty/float32(s.BatchSize))
		c.net.Backward(c.tensors(s.Dense), c.tensors(s.DDense), c.plain)
	}
}

// openClusters masks x by the clusters of the samples; open has the gates of the
// clusters' centres as numbers.
func (c *sampleGates) openClusters(s *Slot, x, open []float32) {
	c.centres = Grow(c.centres, c.clusters)
	for i := range c.centres {
		c.centres[i] = Grow(c.centres[i], len(c.bits))
		supernet.Pack(c.centres[i], open[i*c.gates:(i+1)*c.gates])
	}
	c.factors = append(c.factors[:0], open...)
	supernet.ClusterMasks(c.factors, c.gates)
	c.decide(s, false)
	c.of = Grow(c.of, s.Data.N)
	for i := range c.of {
		supernet.Pack(c.bits, c.logits[i*c.gates:(i+1)*c.gates])
		c.of[i] = supernet.Nearest(c.bits, c.centres)
	}
	c.mask(x)
}

// mask multiplies what is of every sample by the mask of its cluster.
func (c *sampleGates) mask(x []float32) {
	for i, of := range c.of {
		kernel.Mul(x[i*c.gates:(i+1)*c.gates], x[i*c.gates:(i+1)*c.gates], c.factors[of*c.gates:(of+1)*c.gates])
	}
}

// numbers are the gates of clusters as the mask tensor has them.
func (c *sampleGates) numbers(clusters []strategy.Cluster) ([]float32, error) {
	if len(clusters) != c.clusters {
		return nil, fmt.Errorf("%d clusters of samples, the job has %d", len(clusters), c.clusters)
	}
	open := make([]float32, c.clusters*c.gates)
	for i, of := range clusters {
		if len(of.Open) != len(c.bits) {
			return nil, fmt.Errorf("cluster %d has %d words of gates, want %d", i, len(of.Open), len(c.bits))
		}
		supernet.Unpack(open[i*c.gates:(i+1)*c.gates], of.Open)
	}
	return open, nil
}

// GateLogits returns the logits of all gates of each sample of a slot, valid until the next call. The job must have sample gates.
func (net *Network) GateLogits(s *Slot) []float32 {
	net.search.sampleGates.decide(s, false)
	return net.search.sampleGates.logits
}

// Clustering groups samples by the gates that they have open.
type Clustering struct {
	of *sampleGates
	// samples has a bit for each gate of each sample, and counts has for each gate how many samples have it open.
	samples []uint64
	counts  []int64
}

// NewClustering returns a Clustering without samples, or nil if the job has no sample gates.
func (net *Network) NewClustering() *Clustering {
	if c := net.search.sampleGates; c != nil {
		return &Clustering{of: c, counts: make([]int64, c.gates)}
	}
	return nil
}

// Add takes a result of GateLogits.
func (k *Clustering) Add(logits []float32) {
	bits := make([]uint64, supernet.Words(k.of.gates))
	for ofSample := range slices.Chunk(logits, k.of.gates) {
		supernet.Pack(bits, ofSample)
		k.samples = append(k.samples, bits...)
		for g := range k.counts {
			k.counts[g] += int64(bits[g/64] >> (g % 64) & 1)
		}
	}
}

// result returns the clusters, and for every field and dimension the share of the samples that have it open, or 0 if no cluster does.
func (k *Clustering) result() (clusters []strategy.Cluster, shares []float32) {
	c := k.of
	centres, sizes := supernet.Cluster(k.samples, len(c.bits), c.gates, c.clusters, random.Stream(c.seed, random.Gates, 0, 0, 1))
	shares = make([]float32, c.gates)
	n := max(1, len(k.samples)/len(c.bits))
	for i, centre := range centres {
		clusters = append(clusters, strategy.Cluster{Samples: sizes[i], Open: centre})
		for g := range shares {
			if sizes[i] > 0 && centre[g/64]>>(g%64)&1 == 1 {
				shares[g] = float32(float64(k.counts[g]) / float64(n))
			}
		}
	}
	return clusters, shares
}
