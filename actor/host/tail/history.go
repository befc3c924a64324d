package tail

import (
	"cmp"
	"slices"
	"time"
)

// Bounds of the errors that a node keeps.
const (
	historyTime   = 7 * 24 * time.Hour
	historyBytes  = 4 << 20
	historyGroups = 1000
	groupBytes    = 256 << 10 // of the records of one group
)

// history keeps errors in groups of similar ones. It counts all, and keeps as many records as fit.
// It is pure, and its zero value is ready.
//
// Room is always taken from where most of it is used. With one queue for all errors, a flood would
// push out the rare error that explains it.
type history struct {
	groups map[uint64]*group
	crowds map[crowdKey]*int // how many groups each has
	bytes  int
	shares map[string]int // the bytes of each Worker; Go classes have none, and share one
}

type group struct {
	id      uint64
	first   time.Time
	hours   []hourCount // oldest first
	samples []sample    // oldest first; never empty
	bytes   int
	keys    [3]crowdKey
	crowds  [3]*int
}

// hourCount is the number of errors in one hour.
type hourCount struct {
	Hour  int64  `json:"hour"` // since 1970
	Count uint64 `json:"count"`
}

// sample is the record of one error.
type sample struct {
	keptRecord
	text uint64 // a hash of its exact message
	size int
}

// crowdKey names the groups of a Worker, those of them that began in one hour, or those of these
// that have one origin. A flood whose messages all differ makes many groups, but few crowds.
type crowdKey struct {
	worker string
	hour   int64
	origin uint64
}

func hourOf(t time.Time) int64 { return t.Unix() / 3600 }

func (g *group) latest() *Record { return g.samples[len(g.samples)-1].Record }

func (g *group) worker() string { return g.keys[0].worker }

// add counts an error, and keeps its record.
func (h *history) add(r keptRecord, f fingerprint) {
	g := h.findGroup(r.Record, f, r.At)
	g.count(hourCount{hourOf(r.At), 1})
	h.keep(g, r, f)
	h.shrink()
}

// findGroup returns the group of an error. The caller must give a new one a sample.
func (h *history) findGroup(r *Record, f fingerprint, first time.Time) *group {
	if g := h.groups[f.group]; g != nil {
		if first.Before(g.first) {
			g.first = first
		}
		return g
	}
	if h.groups == nil {
		h.groups, h.crowds = map[uint64]*group{}, map[crowdKey]*int{}
		h.shares = map[string]int{}
	}
	hour := hourOf(first)
	g := &group{id: f.group, first: first,
		keys: [3]crowdKey{{r.Worker, -1, 0}, {r.Worker, hour, 0}, {r.Worker, hour, f.origin | 1}}}
	for i, key := range g.keys {
		if h.crowds[key] == nil {
			h.crowds[key] = new(int)
		}
		g.crowds[i] = h.crowds[key]
		*g.crowds[i]++
	}
	h.groups[g.id] = g
	return g
}

func (g *group) count(c hourCount) {
	i, found := slices.BinarySearchFunc(g.hours, c.Hour,
		func(x hourCount, hour int64) int { return cmp.Compare(x.Hour, hour) })
	if found {
		g.hours[i].Count += c.Count
		return
	}
	g.hours = slices.Insert(g.hours, i, c)
	g.hours = g.hours[max(0, len(g.hours)-int(historyTime/time.Hour)-1):]
}

// countSince returns the number of errors in the hour of since, and later.
func (g *group) countSince(since time.Time) (n uint64) {
	for _, c := range g.hours {
		if c.Hour >= hourOf(since) {
			n += c.Count
		}
	}
	return n
}

func (h *history) keep(g *group, r keptRecord, f fingerprint) {
	s := sample{r, f.text, r.size()}
	at := len(g.samples)
	for at > 0 && g.samples[at-1].At.After(s.At) {
		at--
	}
	g.samples = slices.Insert(g.samples, at, s)
	h.resize(g, s.size)
	for g.bytes > groupBytes && len(g.samples) > 1 {
		h.thin(g)
	}
}

// thin drops one of a group's samples, but not its latest. A repetition of the latest goes first:
// messages that differ only in a number share a group, and one of them may be rare.
func (h *history) thin(g *group) {
	older, last := g.samples[:len(g.samples)-1], g.samples[len(g.samples)-1]
	h.drop(g, max(0, slices.IndexFunc(older, func(s sample) bool { return s.text == last.text })))
}

func (h *history) drop(g *group, i int) {
	h.resize(g, -g.samples[i].size)
	g.samples = slices.Delete(g.samples, i, i+1)
}

func (h *history) resize(g *group, by int) {
	g.bytes += by
	h.bytes += by
	h.shares[g.worker()] += by
	if h.shares[g.worker()] == 0 {
		delete(h.shares, g.worker())
	}
}

// largestWorker returns the Worker whose records take the most bytes.
func (h *history) largestWorker() (largest string) {
	for worker, bytes := range h.shares {
		if bytes > h.shares[largest] {
			largest = worker
		}
	}
	return largest
}

// shrink restores the bounds. The Worker with the most bytes gives up some. Otherwise its flood of
// groups with one record each would leave the groups of all others only their latest.
func (h *history) shrink() {
	for len(h.groups) > historyGroups {
		h.remove(h.findCrowded(func(*group) bool { return true }))
	}
	for h.bytes > historyBytes {
		worker := h.largestWorker()
		isOwn := func(g *group) bool { return g.worker() == worker }
		var largest *group
		for _, g := range h.groups {
			if len(g.samples) > 1 && isOwn(g) && (largest == nil || g.bytes > largest.bytes) {
				largest = g
			}
		}
		if largest != nil {
			h.thin(largest)
		} else {
			h.remove(h.findCrowded(isOwn))
		}
	}
}

// findCrowded returns the group in the largest crowds that has been quiet for the longest time.
func (h *history) findCrowded(among func(*group) bool) (found *group) {
	for _, g := range h.groups {
		if among(g) && (found == nil || compareCrowds(g, found) > 0) {
			found = g
		}
	}
	return found
}

func compareCrowds(a, b *group) int {
	for i := range a.crowds {
		if c := cmp.Compare(*a.crowds[i], *b.crowds[i]); c != 0 {
			return c
		}
	}
	return b.latest().At.Compare(a.latest().At)
}

func (h *history) remove(g *group) {
	for i, key := range g.keys {
		if *g.crowds[i]--; *g.crowds[i] == 0 {
			delete(h.crowds, key)
		}
	}
	h.resize(g, -g.bytes)
	delete(h.groups, g.id)
}

// expire forgets the errors before a time, and reports whether there were any records of them.
func (h *history) expire(before time.Time) (changed bool) {
	for _, g := range h.groups {
		if g.latest().At.Before(before) {
			h.remove(g)
			changed = true
			continue
		}
		for g.samples[0].At.Before(before) {
			h.drop(g, 0)
			changed = true
		}
		g.hours = slices.DeleteFunc(g.hours,
			func(c hourCount) bool { return c.Hour < hourOf(before) })
	}
	return changed
}

// StoredGroup is a group of errors as a file has it, and as a gateway sends it.
type StoredGroup struct {
	First   time.Time   `json:"first"`
	Hours   []hourCount `json:"hours"`
	Records []*Record   `json:"records"`
}

func (g *group) store() StoredGroup {
	s := StoredGroup{g.first, slices.Clone(g.hours), make([]*Record, len(g.samples))}
	for i := range g.samples {
		s.Records[i] = g.samples[i].Record
	}
	return s
}

// merge adds a stored group. keep makes a sample of each of its records.
func (h *history) merge(s StoredGroup, keep func(*Record) keptRecord) {
	var g *group
	for _, r := range s.Records {
		if r == nil {
			continue
		}
		kept := keep(r)
		f := takeFingerprint(kept.Record)
		if g == nil {
			g = h.findGroup(kept.Record, f, s.First)
			for _, c := range s.Hours {
				g.count(c)
			}
		}
		h.keep(g, kept, f)
	}
	h.shrink()
}
