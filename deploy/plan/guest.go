package plan

import "slices"

// guestMark stands between the arguments of a process and the arguments of its guest.
const guestMark = "--"

// Nodes returns the process and, if it has one, its guest.
func (p Process) Nodes() []Process {
	if p.Guest == nil {
		return []Process{p}
	}
	return []Process{p, *p.Guest}
}

// Nodes returns all processes and their guests.
func (p Plan) Nodes() []Process {
	var all []Process
	for _, process := range p.Processes {
		all = append(all, process.Nodes()...)
	}
	return all
}

// CommandLine returns the arguments that start a process with its guest. expand returns the arguments of one node, without symbols.
func (p Process) CommandLine(expand func(node Process) []string) []string {
	if p.Guest == nil {
		return expand(p)
	}
	return slices.Concat(expand(p), []string{guestMark}, expand(*p.Guest))
}
