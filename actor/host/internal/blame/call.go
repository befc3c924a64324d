package blame

import (
	"cmp"
	"slices"
)

// Call stands for all events of one object that have the same method and argument.
type Call struct {
	Method  string `json:"method"`
	Sum     uint32 `json:"sum"` // of the argument
	Strikes int    `json:"strikes,omitempty"`
	Stake   int    `json:"stake,omitempty"`
	// Exact says that the method has since returned, with any argument. Until then, all
	// arguments share the strikes: a caller may put the time or a counter into each attempt.
	Exact bool `json:"exact,omitempty"`
	// Usual says that a process has survived the method, or that several objects run it. Their
	// waits for I/O are there at every death, and look like its cause.
	Usual bool `json:"usual,omitempty"`

	Phase Phase `json:"-"`
	Began int64 `json:"-"`
	Since int64 `json:"-"` // when the phase began
	// Interleaved says that the class is made for long waits. See isPolling.
	Interleaved bool `json:"-"`
}

// Phase is how far the first event of a Call has come under this owner.
type Phase uint8

// The phases.
const (
	Absent   Phase = iota // none has begun
	Inside                // its code runs
	Outside               // it awaits I/O
	Returned              // a goroutine that it has started may still crash
)

// Stakes, and the strikes that convict.
const (
	slight = 1
	half   = 2
	full   = 4
	guilty = 2 * full // if the last stake was full
	// Lesser stakes convict much later. While nodes die every few seconds for another reason, some
	// harmless call has just returned at four deaths in a row.
	guiltyInDoubt = 4 * full
)

const (
	turnTime   = 250  // most crashes come this soon after the call has begun
	lingerTime = 1000 // a call is cleared this long after it has returned
	pollTime   = 3000 // a longer wait for I/O is there at any death, whatever its cause
)

// IsOnTrial reports whether the next death can convict c.
func (c *Call) IsOnTrial() bool { return c.Strikes+full >= guilty }

// IsCleared reports whether the process has survived c.
func (c *Call) IsCleared(now int64) bool { return c.Phase == Returned && now-c.Since >= lingerTime }

// IsSuspectReply reports whether c has just returned, as it had at an earlier death. A goroutine of
// such a call may be the cause, although its stake is slight.
func (c *Call) IsSuspectReply() bool { return c.Phase == Returned && !c.Usual && c.Strikes > 0 }

// yieldsTo reports whether a suspect reply with so many strikes explains the deaths as well as c.
// One death puts c on trial, and gives such a reply one strike.
func (c *Call) yieldsTo(strikes int) bool { return strikes > slight || strikes > 0 && c.Usual }

// HoldsUp reports whether c, the last call to begin its trial, keeps one of a method waiting. Calls
// of one method follow each other closely, because there may be hundreds.
func (c *Call) HoldsUp(method string, now int64) bool {
	return c.isFresh(now) && (c.Phase == Inside || c.Phase != Absent && c.Method != method)
}

func (c *Call) isFresh(now int64) bool { return now >= c.Began && now-c.Began < turnTime }

// hasJustEntered reports whether the code of c has just begun, or gone on after a wait for I/O.
func (c *Call) hasJustEntered(now int64) bool {
	return c.Phase == Inside && now >= c.Since && now-c.Since < turnTime
}

// isPolling reports whether c looks like a long poll. Usual does not find them all: a node that
// has just restarted may own only one of their objects.
func (c *Call) isPolling(now int64) bool {
	return c.Interleaved && c.Phase == Outside && !c.isFresh(now)
}

// NextChange returns how long it takes until time alone changes a verdict on c, or 0 if it never
// does.
func (c *Call) NextChange(now int64) int64 {
	switch {
	case c.isFresh(now) && (c.Phase != Absent && c.IsOnTrial() || c.Phase == Outside):
		return c.Began + turnTime - now
	case c.IsOnTrial() && c.hasJustEntered(now):
		return c.Since + turnTime - now
	case c.Phase == Outside:
		return max(c.Since+pollTime-now, 0)
	case c.Phase == Returned:
		return max(c.Since+lingerTime-now, 1)
	}
	return 0
}

// StakeAlone returns the stake of c if no other call is considered.
func (c *Call) StakeAlone(now int64) int {
	switch {
	case c.Phase == Absent:
		return 0
	case c.Phase == Outside && now-c.Since >= pollTime:
		return slight
	case c.Phase == Returned: // whoever kills a node after each reply must not convict the call
		return slight
	case c.Phase == Outside && c.Usual, c.isPolling(now):
		return half
	}
	return full
}

// The ranks say how well a call would explain a death now.
const (
	rankNone = iota
	rankUsual
	rankOutside
	rankRunning // long inside, or just gone outside
	rankFreshInside
)

func (c *Call) rank(now int64) int {
	switch {
	case c.StakeAlone(now) <= slight:
		return rankNone
	case c.StakeAlone(now) == half:
		return rankUsual
	case c.hasJustEntered(now):
		return rankFreshInside
	case c.Phase == Inside, c.isFresh(now):
		return rankRunning
	}
	return rankOutside
}

// Weigh returns the stakes of the calls that are on trial on one node. At most one gets the full
// stake, so one death never convicts a bystander together with the cause. Among calls of one rank,
// those of a usual method yield: a caller with a fixed period can be there at every death.
//
// Nor does a call stand out in a line of one method. While hundreds take turns, one of them runs at
// any death, whatever its cause.
//
// Nor does it beside a suspect reply, which calls may include. That needs many deaths to be
// convicted, and some harmless call would meanwhile run at two of them.
func Weigh(calls []*Call, now int64) []int {
	var count, unusual [rankFreshInside + 1]int
	top, line := rankNone, map[string]int{}
	replied := 0 // the most strikes of a suspect reply
	for _, c := range calls {
		if c.IsSuspectReply() {
			replied = max(replied, c.Strikes)
		}
		if !c.IsOnTrial() && c.IsSuspectReply() {
			continue
		}

		line[c.Method]++
		rank := c.rank(now)
		count[rank]++
		if !c.Usual {
			unusual[rank]++
		}
		top = max(top, rank)
	}
	rivals := cmp.Or(unusual[top], count[top])
	stakes := make([]int, len(calls))
	for i, c := range calls {
		switch rank := c.rank(now); {
		case rank < top:
		case rank == top && top > rankUsual && c.Usual && unusual[top] > 0:
		case rivals > 2:
			stakes[i] = slight
		case rivals == 2, c.Usual && line[c.Method] > 2, c.yieldsTo(replied):
			stakes[i] = half
		default:
			stakes[i] = full
		}
		stakes[i] = min(stakes[i], c.StakeAlone(now))
	}
	return stakes
}

// File has the calls of one object that are not cleared.
type File []*Call

// fileMost bounds the calls of a file that have strikes, and those of one method that have begun.
const fileMost = 8

// Doubt lowers the stakes after all nodes have died together, as in a power loss. One call cannot
// cause that. Calls on each node can, so some stake remains.
func (f File) Doubt() {
	for _, c := range f {
		c.Stake = min(c.Stake, half)
	}
}

// Settle returns the file that a new owner continues with. died says that the last one has gone
// silent. culprit is the call that this death convicts, or nil. It stays one strike short, so that
// any later death during it convicts it again.
func (f File) Settle(died bool) (_ File, culprit *Call) {
	for _, c := range f {
		if died && c.Stake > 0 {
			c.Strikes += c.Stake
		}
		if c.Strikes >= guiltyInDoubt || died && c.Stake == full && c.Strikes >= guilty {
			c.Strikes, culprit = guiltyInDoubt-1, c
		}
		c.Stake = 0
	}
	f = slices.DeleteFunc(f, func(c *Call) bool { return c.Strikes <= 0 })
	slices.Reverse(f) // among equals, keep those that began last
	slices.SortStableFunc(f, func(a, b *Call) int { return cmp.Compare(b.Strikes, a.Strikes) })
	return f[:min(len(f), fileMost)], culprit
}

// Find returns the call of an event, or a new one that is not in the file yet. It returns nil if
// the object is so busy with the method that another argument is not worth a commit.
func (f File) Find(method string, sum uint32) *Call {
	next, begun := &Call{Method: method, Sum: sum}, 0
	for _, c := range f {
		switch {
		case c.Method != method:
		case c.Sum == sum:
			return c
		case c.Phase != Absent:
			begun++
		case !c.Exact:
			next.Strikes = max(next.Strikes, c.Strikes)
		}
	}
	if begun >= fileMost {
		return nil
	}
	return next
}

// NoteReturn notes that a call of the method has returned.
func (f File) NoteReturn(method string) {
	for _, c := range f {
		c.Exact = c.Exact || c.Method == method
	}
}
