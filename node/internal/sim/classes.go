package sim

import (
	"fmt"
	"math/bits"
	"slices"
	"strings"
)

// Class is a kind of fault. Each seed switches each class on or off.
type Class uint8

const (
	drop Class = iota
	duplicate
	delay
	reorder
	cutOne
	cutHalves
	cutOneWay
	cutBridge
	cutRing
	cutLink
	cutEcho
	pause
	crash
	powerLoss
	powerAfterReply
	wipe
	slowDisk
	syncError
	slowApply
	rawTransfer
	handOver
	lateProposal
	strayProposal
	wrongHint
	clockRate
	quickRestart
	lateCall
	joinNode
	leaveNode
	lostTail
	cloneDisk
	drainNode
	reserved // does nothing; it only keeps the meaning of existing seeds
	slowLinks
	twoConnections
	hungDisk
	absence
	plannedMoves
	// This class and the following ones are never drawn; profiles name them. One more class to draw
	// would change the meaning of every seed.
	lateRequest
	crashInChange
	wrongMember
	classes
)

var classNames = [classes]string{
	"message lost",
	"message doubled",
	"message late",
	"messages reordered",
	"cut: one node",
	"cut: halves",
	"cut: one way",
	"cut: bridge",
	"cut: ring",
	"cut: one link",
	"cut: answers come late",
	"pause",
	"crash and restart",
	"power loss of all",
	"power loss after a reply",
	"disk wiped",
	"slow disk",
	"fsync error",
	"slow apply",
	"raw transfer",
	"hand-over",
	"late proposal",
	"stray proposal",
	"wrong ring",
	"clocks at other rates",
	"quick restart",
	"late call to campaign",
	"a node joins",
	"a node leaves",
	"end of a log lost",
	"directory copied",
	"node drained",
	"reserved",
	"slow links",
	"two connections",
	"disk hangs",
	"nodes away",
	"planned moves alone",
	"late request for a promise",
	"crash in a change",
	"a node has a bug",
}

func (c Class) String() string { return classNames[c] }

// Classes is a set of classes.
type Classes uint64

// allClasses has the classes that a seed draws from.
const allClasses = Classes(1)<<lateRequest - 1

func set(cs ...Class) (s Classes) {
	for _, c := range cs {
		s |= 1 << c
	}
	return s
}

// Has reports whether c is in s.
func (s Classes) Has(c Class) bool { return s>>c&1 == 1 }

func (s Classes) String() string {
	var names []string
	for c := range classes {
		if s.Has(c) {
			names = append(names, c.String())
		}
	}
	if names == nil {
		return "none"
	}
	return strings.Join(names, ", ")
}

// ParseClasses parses the output of String. It ignores spaces around commas.
func ParseClasses(text string) (s Classes, err error) {
	for name := range strings.SplitSeq(text, ",") {
		c := slices.Index(classNames[:], strings.TrimSpace(name))
		if c < 0 {
			return 0, fmt.Errorf("%q is no class of faults; there are: %v", name, allClasses)
		}
		s |= set(Class(c))
	}
	return s, nil
}

// discrete has the faults that happen at a certain moment. The other classes change how everything
// else behaves.
var discrete = set(
	cutOne, cutHalves, cutOneWay, cutBridge, cutRing, cutLink, cutEcho, pause, crash, powerLoss,
	powerAfterReply, wipe, syncError, slowDisk, rawTransfer, handOver, quickRestart, lateCall,
	joinNode, leaveNode, lostTail, cloneDisk, drainNode, slowLinks, hungDisk, absence, plannedMoves,
	lateRequest,
)

// drawClasses switches each class on with an even chance. At least three are on, and at least one
// of them is discrete.
func (s *scheduler) drawClasses() Classes {
	for {
		if on := Classes(s.rng.Uint64()) & allClasses; bits.OnesCount64(uint64(on)) >= 3 &&
			on&discrete != 0 {
			return on
		}
	}
}
