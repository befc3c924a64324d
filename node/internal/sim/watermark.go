package sim

import "time"

// A disk loses the end of its synced data when bits flip in the last part of its log: the next
// start cuts off everything after the damage, and the engine does not notice. The watermark detects
// that. It is a file that is written about once a second, with a number that was synced in the log
// before. If a starting process finds a lower number in the log than in the file, none of its
// replicas may run again (I14). A loss after the newest watermark goes unnoticed; the protocol
// does not cover that fault.

// saved is the synced state at a watermark.
type saved struct {
	number uint64
	base   []*image
}

const watermarkEvery = time.Second

// writeWatermarks writes watermarks as long as the process lives.
func (n *node) writeWatermarks() {
	inc := n.inc
	n.w.after(watermarkEvery, func() {
		if n.inc != inc || !n.up {
			return
		}
		n.writeWatermarks()
		n.do(inc, func() { n.disk.writeWatermark(n.w.on.Has(lostTail)) })
	})
}

// writeWatermark writes a watermark. If keep is set, it also saves the synced state, so that
// loseTail can go back to it.
func (d *disk) writeWatermark(keep bool) {
	d.inLog = d.inFile + 1
	d.inFile = d.inLog
	if !keep {
		return
	}
	s := saved{number: d.inLog, base: make([]*image, len(d.base))}
	for g, m := range d.base {
		if m != nil {
			s.base[g] = m.clone()
		}
	}
	if d.before = append(d.before, s); len(d.before) > 4 {
		d.before = append(d.before[:0], d.before[1:]...)
	}
}

// loseTail takes the disk back to the synced state of a watermark before the newest, as a damaged
// log does. Replicas that were added or removed since then stay as they are. It returns false if
// there is no such watermark.
func (d *disk) loseTail(back int) bool {
	i := len(d.before) - 2 - back
	if i < 0 {
		return false
	}
	for g, m := range d.before[i].base {
		if m != nil && d.cur[g] != nil && m.rid == d.cur[g].rid {
			d.base[g], d.cur[g] = m.clone(), m.clone()
		}
	}
	d.inLog = d.before[i].number
	d.before = nil
	return true
}

// checkWatermark runs when a process starts. If the log is behind the file, every replica here may
// have forgotten something.
func (n *node) checkWatermark() {
	d := n.disk
	if d.inLog >= d.inFile {
		return
	}
	for g, m := range d.cur {
		if m != nil && !m.regressed {
			m.regressed, d.base[g].regressed = true, true
			n.w.lose(m.rid)
			n.seen[g], n.synced[g] = progressOf(m), progressOf(m)
			n.w.stats.Regressed++
		}
	}
	d.inLog, d.before = d.inFile, nil
}

// loseTail damages the end of a node's log, so that the next process finds it too short.
func (w *world) loseTail(n *node) {
	if !n.up || n.name == 0 || n.ring == nil || !w.spares(n) || len(n.disk.before) < 2 {
		return
	}
	n.crash()
	if !n.disk.loseTail(w.pick(2)) {
		return
	}
	w.count(lostTail)
	w.trace("tail lost", uint64(n.name), n.disk.inLog, n.disk.inFile)
	for g, m := range n.disk.cur {
		if m != nil {
			w.lose(m.rid)
			n.seen[g], n.synced[g] = progressOf(m), progressOf(m)
		}
	}
}

// lose records that a replica has lost some or all of its stored data.
func (w *world) lose(rid uint64) { w.lost[rid], w.lostAt = true, w.now }
