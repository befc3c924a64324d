package ring

import "fmt"

// A Format is a version number for the stored data and wire messages that a build understands.
// Members gossip their Format, and a new kind of record is written only once every member supports
// it. Otherwise a shard could move to a member that would misread or drop the record.
//
// Everything added in one release shares a number. Numbers only increase, and never change their
// meaning.
type Format uint8

const (
	// Format070 is the oldest supported format. Older members are refused, so no feature needs to
	// wait for it.
	Format070 Format = 8
	// Format080 is this build's format.
	Format080 Format = 9
)

// CheckMember returns an error if the node at addr, whose build supports format f, is too old for a
// cluster that requires at least floor. Both sides log the error.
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
