package replica

import (
	"slices"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store"
)

// compactTicks is how many ticks pass between checks for logs that are too long.
const compactTicks = 10

// logAge is how long an entry stays in a log at least after all replicas have it. It stays twice as
// long at most. Entries hold the values that were written, also those that are deleted by now.
const logAge = 30 * time.Second

// tightLogAge takes the place of logAge while the disk's free space is tight.
const tightLogAge = time.Second

// age lets the entries expire that had spread at the last call. While the node of a replica is
// away, none expire: a node that comes back from a reboot would need a snapshot of every shard.
// Only a lasting shortage of space is worse than that.
func (m *member) age(alive []ring.NodeID) {
	away := func(a address) bool { return !slices.Contains(alive, a.node) }
	switch {
	case !m.halted && !slices.ContainsFunc(m.nodes, away):
		m.expired, m.spread = m.spread, m.g.LogSpread()
	case !m.halted && m.d.shortage.isLasting(m.d.at):
		m.expired, m.spread = m.spread, m.g.Applied()
	default:
		m.spread, m.expired = 0, 0
	}
}

func (d *Driver) mustAgeEarly(now time.Duration) bool {
	return d.shortage.own >= store.PressureTight && now-d.aged >= tightLogAge && d.cfg.Alive != nil
}

// compactAll checks the logs of all groups.
func (d *Driver) compactAll(now time.Duration) {
	if (now-d.aged >= logAge || d.mustAgeEarly(now)) && d.cfg.Alive != nil {
		d.aged = now
		alive := d.cfg.Alive()
		for _, m := range d.order {
			m.age(alive)
		}
	}
	d.keep()
	for _, m := range d.order {
		d.compact(m)
	}
	d.disk.submit()
}

// logBytes returns the size above which a log is truncated at present.
func (d *Driver) logBytes() int {
	share := d.cfg.Engine.LogBytes() / len(d.order)
	return min(max(share, d.cfg.LogBytes/8), d.cfg.LogBytes)
}

// compactEarly drops what all replicas have as soon as an owner's log is too long. Large writes
// fill it many times between two checks, and the engine would flush those entries only to delete
// them. A backup's needs are known only at the checks, so a log that it keeps must wait.
func (d *Driver) compactEarly(m *member) {
	if m.lease != nil && !d.cfg.KeepLogs && int(m.log.Bytes()) > d.logBytes() {
		d.truncate(m, m.g.LogSpread())
	}
}

// compact truncates a log that is too long, or has expired entries.
func (d *Driver) compact(m *member) {
	first, err := m.log.FirstIndex()
	if err != nil || m.halted {
		return
	}
	upTo, _ := m.g.LogKeep(first, int(m.log.Bytes()), d.logBytes())
	d.truncate(m, max(upTo, m.expired))
}

// truncate drops the entries up to an index, as far as a backup and the receivers of snapshots let
// it.
//
// The log is still needed to rebuild state and history after a crash. So both must be handed to the
// appender first, and the truncation covers only what they include.
func (d *Driver) truncate(m *member, upTo uint64) {
	if m.compacting || m.installing || m.halted {
		return
	}
	first, err := m.log.FirstIndex()
	if err != nil {
		return
	}
	if upTo = min(upTo, m.keepAfter, m.keepForReceivers()); upTo < first {
		return
	}
	hasHistory := m.g.History() != nil
	if m.handed < upTo || hasHistory && m.saved < upTo {
		m.saves = hasHistory
		if !m.store() {
			m.due() // the rest stays in the log until next time
		}
	}
	upTo = min(upTo, m.log.committed(), m.handed)
	if hasHistory {
		upTo = min(upTo, m.saved)
	}
	if upTo >= first {
		m.compacting, m.compactTo = true, upTo
		d.disk.add(appendJob{m: m, compactTo: upTo})
	}
}
