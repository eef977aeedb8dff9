package follower

// Complete is everything that Surroundings and a Publisher can implement. A method that is missing or misspelled would only turn
// its feature off, so the real implementation is checked against this at compile time.
type Complete interface {
	Surroundings
	Publisher
	Gate
	Historian
	Ledger
	Merger
	Referee
	Repairs
	Reporter
	Tables
	Withdrawals
}

// optional has the interfaces that Surroundings or a Publisher may implement besides. Each is nil if they do not.
type optional struct {
	gate        Gate
	historian   Historian
	ledger      Ledger
	merger      Merger
	referee     Referee
	repairer    Repairs
	reporter    Reporter
	tables      Tables
	withdrawals Withdrawals
}

func optionalOf(implementation any) (o optional) {
	o.gate, _ = implementation.(Gate)
	o.historian, _ = implementation.(Historian)
	o.ledger, _ = implementation.(Ledger)
	o.merger, _ = implementation.(Merger)
	o.referee, _ = implementation.(Referee)
	o.repairer, _ = implementation.(Repairs)
	o.reporter, _ = implementation.(Reporter)
	o.tables, _ = implementation.(Tables)
	o.withdrawals, _ = implementation.(Withdrawals)
	return o
}
