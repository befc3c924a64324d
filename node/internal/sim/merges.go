package sim

import (
	"encoding/binary"
	"fmt"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/ringfence/ringfence/store/replica/group"
	"github.com/ringfence/ringfence/store/shard"
)

// With Profile.Merges, groups omit the writes that an entry overwrites itself, as in production.
// The log then lacks versions that calls have made. So the model applies the batches as their owner
// has submitted them, and each replica, which applies the merged entry, must reach the same state
// (I20).
//
// Only such runs draw the numbers in this file, so the recorded seeds keep their meaning.

// draftKeys is the number of keys per object that drafts write.
const draftKeys = 3

// drawMerges reports whether a seed merges writes, as half of them do.
func drawMerges(seed uint64) bool {
	return xxhash.Sum64(binary.LittleEndian.AppendUint64([]byte("merges"), seed))&1 == 0
}

// beginMerging prepares a run with Profile.Merges. In some runs entries are so small that the
// batches of one event need several.
func (w *world) beginMerging() {
	w.stats.Merging = 1
	w.limits = group.Limits{Entry: []int{0, 32, 128}[w.pick(3)]}
	for _, m := range w.models[1:] {
		m.submitted = map[batchID][]shard.Write{}
	}
}

// countMerges adds the models' counts to the statistics.
func (w *world) countMerges() {
	for _, m := range w.models {
		w.stats.Merged += m.merged
		w.stats.MergedVersions += m.mergedVersions
	}
	w.stats.MergedSeeds = min(w.stats.Merged, 1)
}

// submitDrafts sometimes submits batches that set and delete the same few keys. They reach the
// group together, like those of a busy object in one round of the real driver.
func (u *running) submitDrafts() {
	w := u.s.r.n.w
	if !w.cfg.Profile.Merges || !w.chance(0.25) {
		return
	}

	key := func(i int) []byte { return []byte{'d', byte(u.q.object), byte(i)} }
	for range 2 + w.pick(3) {
		var writes []shard.Write
		for range 1 + w.pick(2) {
			i := w.pick(draftKeys)
			write := shard.Write{Key: key(i), Delete: w.chance(0.3)}
			if !write.Delete {
				write.Value = binary.BigEndian.AppendUint32(nil, w.rng.Uint32())
			} else if w.chance(0.3) {
				write.End = key(i + 1 + w.pick(draftKeys))
			}
			writes = append(writes, write)
		}
		u.submitted(u.s.t.Submit(nil, u.a, writes))
	}
}

// gatherBatches sometimes lets the batches of several calls wait for each other, as they do while
// the real driver is busy. Its delay would count against the limits of Profile.Progress.
func (s *serving) gatherBatches() {
	w := s.r.n.w
	if p := &w.cfg.Profile; p.Merges && !p.Progress && len(s.waiting) == 0 && w.chance(0.1) {
		s.lateTil = max(s.lateTil, w.now+w.between(0, 20*time.Millisecond))
	}
}

// proposeLate proposes the oldest waiting batch, or all of them if they may merge.
func (s *serving) proposeLate() {
	if !s.r.n.w.cfg.Profile.Merges {
		s.propose()
		return
	}
	for len(s.waiting) > 0 {
		s.propose()
	}
}

// unmerged returns an accepted entry with all writes of its batches, or what is wrong with it.
func (m *model) unmerged(c *shard.Command) (whole *shard.Command, wrong string) {
	whole = new(*c)
	whole.Writes = nil
	for i := range uint64(c.Count) {
		id := batchID{c.Token, c.Seq + i}
		writes, ok := m.submitted[id]
		if !ok {
			return nil, fmt.Sprintf("batch %d of token %d was never submitted", id.seq, id.token)
		}
		whole.Writes = append(whole.Writes, writes...)
	}

	m.merged += len(whole.Writes) - len(c.Writes)
	m.mergedVersions += countVersions(whole.Writes) - countVersions(c.Writes)
	return whole, ""
}

func countVersions(writes []shard.Write) (count int) {
	for _, w := range writes {
		if _, _, ok := decodeVersion(w.Key, w.Value); ok {
			count++
		}
	}
	return count
}
