package replica

import (
	"maps"
	"unsafe"
	"weak"

	"github.com/hashicorp/raft"

	"github.com/fathom-train/fathom/ps/frame"
)

// Memory that is new to the process is dear: the system clears it, page by page, and no cache
// knows it. So the commands that come from a leader, and those that a leader proposes, come into
// memory that others have left. It is free once nobody can refer to it any more:
//
//   - The state machine has given the command back (fsm.State.OnDone): its step is applied, and
//     no snapshot that is being written has it.
//   - It has left recent, the only place where raft can get it.
//   - Everybody who got it from there is done with it. Of the state machine that is known, and
//     of a pipeline that has written it to a follower. Whoever else reads an entry keeps it for
//     ever, as far as is known here: then the memory is left to the collector.
//
// The log on disk has a copy. Raft stores an entry before it is committed, and looks at no more
// than the index of those that it has stored, sent or applied.

// command is the memory of a command by its first byte. It does not keep it: the state machine
// may forget a command without a word.
type command = weak.Pointer[byte]

func commandOf(data []byte) command { return weak.Make(unsafe.SliceData(data)) }

// use is what is known of a command in memory of frame.Get.
type use struct {
	kept bool // by recent
	done bool // by the state machine
	// users are those who got it. Some never say that they are done.
	users int
}

// usesMax is how many uses there may be before those are looked for whose memory is gone.
const usesMax = 512

// lend makes the memory of a command, which is from frame.Get, free after its use. users is 1
// if the state machine gets it by another way than from here.
func (c *recent) lend(data []byte, users int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.uses == nil {
		c.uses = map[command]use{}
	}
	if len(c.uses) > c.usesBefore+usesMax {
		maps.DeleteFunc(c.uses, func(of command, _ use) bool { return of.Value() == nil })
		c.usesBefore = len(c.uses)
	}
	if len(data) > 0 {
		c.uses[commandOf(data)] = use{users: users}
	}
}

// borrow returns lent memory for a command that is proposed here, which raft gives to the state machine. c may be nil.
func (c *recent) borrow(bytes int) []byte {
	data := *frame.Get(bytes)
	if c != nil {
		c.lend(data, 1)
	}
	return data
}

// own returns proposed commands in lent memory. Copying them costs less than new memory for every request would.
func (c *recent) own(cmds [][]byte) [][]byte {
	copies := make([][]byte, len(cmds))
	for i, cmd := range cmds {
		copies[i] = c.borrow(len(cmd))
		copy(copies[i], cmd)
	}
	return copies
}

// owns reports whether commands are in lent memory already, as those of a sum are. c may be nil.
func (c *recent) owns(cmds [][]byte) bool {
	if c == nil || len(cmds) == 0 {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	_, ok := c.uses[commandOf(cmds[0])]
	return ok
}

// received lends what a leader sent.
func (c *recent) received(entries []*raft.Log) {
	for _, l := range entries {
		if l.Type == raft.LogCommand {
			c.lend(l.Data, 0)
		}
	}
}

// onSent learns that entries, which were read from here, are on their way.
func (c *recent) onSent(entries []*raft.Log) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, l := range entries {
		c.change(l.Data, func(u *use) { u.users-- })
	}
}

// onDone learns that the state machine does not refer to a command any more.
func (c *recent) onDone(data []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.change(data, func(u *use) { u.done, u.users = true, u.users-1 })
}

// change notes something about a command, if it was lent, and lets its memory go when that was
// the last that could happen to it. It is called with mu held.
func (c *recent) change(data []byte, f func(*use)) {
	if len(c.uses) == 0 || len(data) == 0 {
		return
	}
	of := commandOf(data)
	u, ok := c.uses[of]
	if !ok {
		return
	}
	f(&u)
	if u.kept || !u.done || u.users != 0 {
		c.uses[of] = u
		return
	}
	delete(c.uses, of)
	beforeReuse(data)
	frame.Put(&data)
}

// beforeReuse, of tests, gets memory that nobody should refer to.
var beforeReuse = func([]byte) {}
