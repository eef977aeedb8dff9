package strategy

import "github.com/fathom-train/fathom/compute/random"

// Random is the strategy of candidates that are drawn.
const Random = "random"

var randomDefinition = Definition{
	Name: Random, About: "evaluates as many random candidates as evolution would", Precisions: true,
	begin: func(cfg Config, space Space, limit int64) Strategy {
		return &randomSearch{cfg: cfg, space: space, limit: limit}
	},
}

// randomSearch draws every generation at random.
type randomSearch struct {
	cfg        Config
	space      Space
	limit      int64
	generation int
}

// Ask implements Strategy.
func (s *randomSearch) Ask() []Candidate {
	if s.generation == s.cfg.Generations {
		return nil
	}
	s.generation++
	d := &draws{stream: random.Stream(s.cfg.Seed, random.Search, uint64(s.generation), 1, 0)}
	drawn := make([]Candidate, s.cfg.Population)
	for i := range drawn {
		drawn[i] = s.space.random(d, s.limit)
	}
	return drawn
}

// Finalists implements Strategy.
func (s *randomSearch) Finalists(trials []Trial) []Trial { return promising(trials, s.limit) }

// Tell implements Strategy.
func (s *randomSearch) Tell([]Trial) {}
