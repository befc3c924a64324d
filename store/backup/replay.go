package backup

import (
	"bytes"
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
)

// Selection says which part of a Point is wanted.
type Selection struct {
	Shards   []ring.ShardID          // nil: all
	Keys     []shard.ObjectRange     // nil: all
	Progress func(done, total int64) // in bytes of files; may be nil
}

// Replay yields writes. Applied in order to an empty state, they give the state at the point. A key
// may come many times. The receiver may keep the writes. Missing shards are left out. After
// [FindSince], only the shards of [Point.Reloaded] begin empty.
func (p *Point) Replay(ctx context.Context, sel Selection,
	apply func(ring.ShardID, []shard.Write) error) error {
	for _, s := range sel.Shards {
		if int(s) >= len(p.Shards) {
			return fmt.Errorf("cluster %v has no shard %d", p.Cluster, s)
		}
	}
	r := &replay{Point: p, sel: sel, apply: apply}
	err := r.run(ctx)
	r.notePlain()
	if isFault(err) && len(p.Reloaded()) < len(p.Shards) {
		return fmt.Errorf("%w: %w", ErrBroken, err)
	} else if isFault(err) {
		return p.b.explain(ctx, err, p.Name.Number, sel)
	}
	return err
}

// replay is one run through the files of a Point.
type replay struct {
	*Point
	sel   Selection
	apply func(ring.ShardID, []shard.Write) error
	dry   bool // only check the files that are not known to be intact

	unpacker
	done, total int64
	file        uint64 // the number of the log file whose writes are yielded
}

func (r *replay) wants(s ring.ShardID) bool {
	return !r.Shards[s].Missing && (r.sel.Shards == nil || slices.Contains(r.sel.Shards, s))
}

func (r *replay) run(ctx context.Context) error {
	var shards []ring.ShardID
	for s := range ring.ShardID(len(r.Shards)) {
		d := &r.needs[s]
		if r.wants(s) {
			shards = append(shards, s)
			r.total += d.base.index.size() + d.end.Log.Shards[s].Bytes - d.base.index.Bytes
		}
	}
	for _, s := range shards {
		if err := r.base(ctx, s); err != nil {
			return err
		}
	}
	if len(shards) == 0 {
		return nil
	}
	return r.log(ctx, shards)
}

// base replays a base of a shard, or an older one if that has a fault.
//
// What it has yielded of the first does no harm. Such a key is either the same in the older base,
// or the longer log writes it again.
func (r *replay) base(ctx context.Context, s ring.ShardID) error {
	d := &r.needs[s]
	for {
		fault := r.parts(ctx, s, d.base)
		if !isFault(fault) {
			return fault
		}
		d.base.fault = fault
		older, _, err := r.b.baseFor(ctx, d.end.Log, s, d.base.start.Number)
		if err == nil && older != nil {
			_, err = r.b.between(ctx, older.start.Number, d.base.start.Number)
		}
		if err != nil && !isFault(err) {
			return err
		} else if err != nil || older == nil {
			return fault
		}
		r.noteOlder(fault)
		d.base = older
	}
}

func (r *replay) parts(ctx context.Context, s ring.ShardID, x *base) error {
	parts := x.index.Parts
	var wanted []int
	for i, p := range parts {
		var end []byte
		if i+1 < len(parts) {
			end = parts[i+1].First
		}
		if r.overlaps(p.First, end) && !(r.dry && r.b.whole[x.dir+"/"+partName(i)]) {
			wanted = append(wanted, i)
		} else {
			r.advance(p.Size)
		}
	}
	size := func(i int) int64 { return parts[wanted[i]].Size }
	return inOrder(ctx, len(wanted), size, func(ctx context.Context, i int) (func() error, error) {
		o, err := r.b.open(ctx, x.dir+"/"+partName(wanted[i]), size(i))
		if err != nil {
			return nil, err
		}
		if o.hash != parts[wanted[i]].Hash {
			return nil, &fileError{o.Path, damaged("it is not the part that the index names")}
		}
		return r.sections(ctx, o, func(of ring.ShardID) bool { return of == s })
	})
}

// sections fetches the wanted sections of a file, and returns the function that yields them.
func (r *replay) sections(ctx context.Context, o *file,
	wanted func(ring.ShardID) bool) (func() error, error) {
	data := make([][]byte, len(o.Sections))
	for i := range o.Sections {
		if wanted(ring.ShardID(o.Sections[i].Shard)) {
			b, err := r.b.section(ctx, o, &o.Sections[i])
			if err != nil {
				return nil, err
			}
			data[i] = b
			if len(b) == 0 {
				return nil, &fileError{o.Path, errCut}
			}
		}
	}
	return func() error {
		all := true
		for i, b := range data {
			if b == nil {
				all = false
				continue
			}
			c := &o.Sections[i]
			err := r.unpack(o.Path, c, b,
				func(ws []shard.Write) error { return r.yield(ring.ShardID(c.Shard), ws) })
			if err != nil {
				return err
			}
			r.advance(c.Size)
		}
		r.b.whole[o.Path] = all
		return nil
	}, nil
}

// log replays the log files after the bases. Their hashes must link each base to the point: names
// and listings only say where to look.
func (r *replay) log(ctx context.Context, shards []ring.ShardID) error {
	after, upTo := uint64(math.MaxUint64), uint64(0)
	hashes := map[uint64]hash{} // of the log files that a base, the point or the next file names
	for _, s := range shards {
		d := &r.needs[s]
		after, upTo = min(after, d.base.start.Number), max(upTo, d.end.Log.File.Number)
		hashes[d.base.start.Number] = d.base.index.StartHash
	}
	for _, s := range shards {
		hashes[r.needs[s].end.Log.File.Number] = r.needs[s].end.hash
	}
	needed := func(s ring.ShardID, n uint64) bool {
		d := &r.needs[s]
		return r.wants(s) && d.base.start.Number < n && n <= d.end.Log.File.Number
	}
	var entries []entry
	for n := after + 1; n <= upTo; n++ {
		if !slices.ContainsFunc(shards, func(s ring.ShardID) bool { return needed(s, n) }) {
			continue
		}
		e, err := r.b.entry(ctx, r.b.nameOf(n))
		if err != nil {
			return err
		}
		entries = append(entries, e)
	}
	if len(r.sel.Shards) == 1 {
		var err error
		if entries, err = r.skipQuiet(ctx, shards[0], entries, hashes); err != nil {
			return err
		}
	}
	entries = slices.DeleteFunc(entries,
		func(e entry) bool { return r.dry && r.b.whole[logPath(r.Cluster, e.ref)] })
	size := func(i int) int64 {
		if r.sel.Shards != nil {
			return entries[i].size / int64(len(r.Shards)) // most of the file is not wanted
		}
		return entries[i].size
	}
	// Each file counts in full for the read-ahead: one shard may have all of it.
	all := func(i int) int64 { return entries[i].size }
	return inOrder(ctx, len(entries), all, func(ctx context.Context, i int) (func() error, error) {
		e := entries[i]
		var use func() error
		o, err := r.openLog(ctx, e.ref, size(i))
		if err == nil {
			use, err = r.sections(ctx, o, func(s ring.ShardID) bool { return needed(s, e.Number) })
		}
		return func() error {
			if err == nil {
				err = link(hashes, o.header)
			}
			if err == nil {
				r.file = e.Number
				err = use()
			}
			if isFault(err) {
				r.b.bad[e.name()] = err
			}
			return err
		}, nil
	})
}

func (r *replay) openLog(ctx context.Context, at ref, size int64) (*file, error) {
	o, err := r.b.openLog(ctx, at, size)
	if err == nil && o.Settings != r.Settings {
		err = &fileError{o.Path, damaged("it has other settings than the newest file")}
	}
	return o, err
}

// link checks a log file against the hashes that are known, and adds its own.
func link(hashes map[uint64]hash, h *header) error {
	n := h.Log.File.Number
	prev, hasPrev := hashes[n-1]
	own, hasOwn := hashes[n]
	if hasPrev && prev != h.Log.PrevHash || hasOwn && own != h.hash {
		return &fileError{h.Path, damaged("it does not fit the files around it")}
	}
	delete(hashes, n-1)
	hashes[n] = h.hash
	return nil
}

func (r *replay) yield(s ring.ShardID, ws []shard.Write) error {
	if r.sel.Keys != nil {
		ws = slices.DeleteFunc(ws, func(w shard.Write) bool {
			if w.IsRange() {
				return !r.overlaps(w.Key, w.End)
			}
			return !slices.ContainsFunc(r.sel.Keys, func(k shard.ObjectRange) bool {
				return bytes.Compare(k.Start, w.Key) <= 0 && below(w.Key, k.End)
			})
		})
	}
	if r.dry || len(ws) == 0 {
		return nil
	}
	return r.apply(s, ws)
}

// overlaps reports whether a key from start up to end may be wanted.
func (r *replay) overlaps(start, end []byte) bool {
	return r.sel.Keys == nil || slices.ContainsFunc(r.sel.Keys,
		func(k shard.ObjectRange) bool { return below(k.Start, end) && below(start, k.End) })
}

// below reports whether key is before end. A nil end is after all keys.
func below(key, end []byte) bool { return end == nil || bytes.Compare(key, end) < 0 }

func (r *replay) advance(n int64) {
	r.done += n
	if r.sel.Progress != nil {
		r.sel.Progress(min(r.done, r.total), r.total)
	}
}
