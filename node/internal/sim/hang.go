package sim

import "time"

// A disk hangs: no fsync ends, and perhaps no write, but nothing fails. The process goes on and
// sends messages. Later the disk works again, and everything that waited for it continues.

// hang makes the disk hang for d.
func (n *node) hang(d time.Duration) {
	if !n.up || n.hung {
		return
	}
	n.w.count(hungDisk)
	n.beginHang()
	inc := n.inc
	n.w.after(d, func() {
		if n.inc == inc {
			n.endHang()
		}
	})
}

func (n *node) beginHang() {
	n.hung, n.writesHang = true, n.w.chance(0.5)
	n.w.trace("disk hangs", uint64(n.id), uint64(n.inc), 0)
}

func (n *node) endHang() {
	if !n.hung {
		return
	}
	n.w.trace("disk works", uint64(n.id), uint64(n.inc), 0)
	n.hung = false
	todo := n.stuck
	n.stuck = nil
	for _, fn := range todo {
		fn()
	}
	n.do(n.inc, func() {
		n.writeAppends()
		n.runApplies()
	})
}

// stallTime is how long a write may take before a node's groups are told that the disk stalls.
const stallTime = 2 * time.Second

// checkDisk tells the groups when the disk stalls and when it works again.
func (n *node) checkDisk() {
	if !n.syncing && (len(n.appends) == 0 || !n.hung) {
		n.writing = n.w.now
	}
	if stalls := n.w.now-n.writing >= stallTime; stalls != n.stalls {
		n.stalls = stalls
		for _, r := range n.reps {
			if r != nil && !r.gone {
				r.g.SetStalled(stalls)
			}
		}
	}
}

// whenSynced runs fn when the disk can finish an fsync: now, unless it hangs.
func (n *node) whenSynced(fn func()) {
	if n.hung {
		n.stuck = append(n.stuck, fn)
		return
	}
	fn()
}

// mayApply reports whether the disk accepts an Apply task now. A task with a configuration needs an
// fsync.
func (n *node) mayApply(t applyTask) bool {
	return !n.hung || !n.writesHang && t.task.Conf == nil
}
