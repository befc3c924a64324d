package host

import (
	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/ring"
)

// Backlogs calls the method of the same name.
//
// Deprecated: Use [Host.Backlogs].
func Backlogs(h *Host) []Backlog { return h.Backlogs() }

// CPU calls the method of the same name.
//
// Deprecated: Use [Host.CPU].
func CPU(h *Host) CPUStats { return h.CPU() }

// CountRuns calls the method of the same name.
//
// Deprecated: Use [Host.CountRuns].
func CountRuns(h *Host) map[string]RunCounts { return h.CountRuns() }

// Mailboxes calls the method of the same name.
//
// Deprecated: Use [Host.Mailboxes].
func Mailboxes(h *Host) MailboxStats { return h.Mailboxes() }

// OldestEvent calls the method of the same name.
//
// Deprecated: Use [Host.OldestEvent].
func OldestEvent(h *Host, s ring.ShardID) (id actor.ID, method string) { return h.OldestEvent(s) }

// OpenHolds calls the method of the same name.
//
// Deprecated: Use [Host.OpenHolds].
func OpenHolds(h *Host, id ring.ShardID) (*Holds, *actor.Error) { return h.OpenHolds(id) }
