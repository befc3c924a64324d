package ring

import "fmt"

// A Format counts the additions to stored data and to the wire that a build understands. Members
// gossip theirs, and a new kind of record is written only when every member has reached its Format.
// Otherwise a shard could move to a member that would misread or drop the record.
//
// All additions of one release share a number. Numbers only grow, and a used one keeps its meaning.
type Format uint8

const (
	// Format070 is the floor. Members below it are refused, so nothing waits for it.
	Format070 Format = 8
	// Format080 is this build's.
	Format080 Format = 9
)

// CheckMember returns why the node at addr, whose build has format f, cannot be a member beside
// nodes that need the format floor, or nil. Both sides log the text.
func CheckMember(addr string, f, floor Format) error {
	switch {
	case f >= floor:
		return nil
	case floor > Format070:
		return fmt.Errorf("cannot accept the node at %s: it runs a version before 0.8.0, and the "+
			"cluster has finished its upgrade; start that node with the new binary", addr)
	}
	return fmt.Errorf("cannot accept the node at %s: it runs a version before 0.7.0, which cannot "+
		"run beside 0.8.0; stop all nodes, then start the new binary everywhere", addr)
}
