package strategy

// Gates configures the training of gates.
type Gates struct {
	// Kind is what dnis has a gate for: every field (GatePrefix, default) or every
	// dimension of every field (GateDimension). autodim has no choice.
	Kind string `json:"kind,omitempty"`
	// LearningRate is that of plain descent: default 0.02 of autodim, 0.01 of gates of
	// dimensions (AutoSrh), and of prefixes such that the penalty alone closes a gate so
	// far (job.GateReach), which 0 stands for.
	LearningRate float32 `json:"learning_rate"`
	// Penalty is that of an open gate, in units of the mean gradient.
	Penalty float32 `json:"penalty"`
	// Warmup is the share of the supernet's steps before the gates move.
	Warmup float32 `json:"warmup"`
	// Clusters is how many groups of samples have masks of their own, Hidden the width
	// of the hidden layer of the network that gives the gates of a sample (ihas).
	Clusters int `json:"clusters,omitempty"`
	Hidden   int `json:"hidden,omitempty"`
}

// The values of Gates.Kind.
const (
	GatePrefix    = "prefix"
	GateDimension = "dimension"
)
