package backup

import (
	"context"
	"errors"
	"fmt"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/backup/bucket"
)

// Mark is a restore point as a reader remembers it, in order to read only what has followed. The
// zero Mark stands for the empty state. Readers store it, so add fields and change none.
type Mark struct {
	Settings Settings `msgpack:"settings"`
	File     ref      `msgpack:"file"`
	Hash     hash     `msgpack:"hash"`
	Bookmark string   `msgpack:"bookmark"`
	Bytes    []int64  `msgpack:"bytes"` // shardLog.Bytes, by shard
	// StandsDown is that of [Activity].
	StandsDown bool `msgpack:"stands_down"`
	// Sealed says that the file is encrypted. Then all later ones must be.
	Sealed bool `msgpack:"sealed,omitempty"`
}

// IsZero reports whether m stands for the empty state.
func (m *Mark) IsZero() bool { return m.File.Number == 0 }

// Moment returns the name and the time of the restore point.
func (m *Mark) Moment() Moment { return m.File.moment() }

// Mark returns the mark of a point that is a moment, and has all its shards.
func (p *Point) Mark() Mark {
	h := p.needs[0].end
	m := Mark{Settings: h.Settings, File: h.Log.File, Hash: h.hash, Bookmark: h.bookmark(),
		StandsDown: h.Log.StandsDown, Sealed: h.key != nil}
	for _, s := range h.Log.Shards {
		m.Bytes = append(m.Bytes, s.Bytes)
	}
	return m
}

// Reloaded returns the shards that Replay gives from an empty state. The others continue from the
// mark that [FindSince] was given.
func (p *Point) Reloaded() (shards []ring.ShardID) {
	for s := range p.needs {
		if !p.needs[s].continues {
			shards = append(shards, ring.ShardID(s))
		}
	}
	return shards
}

var (
	// ErrBehind means that the bucket ends before a mark. That passes if a mount returns.
	ErrBehind = errors.New("the backup has lost its newest files, or is not mounted")
	// ErrBroken means that the files after a mark do not lead to a point. Its bases still may.
	ErrBroken = errors.New("the log after the last restore point cannot be used")
)

// FindSince is Find for a reader that has the state at a mark. It returns nil if there is nothing
// to read. Only a w that is not zero leads to an earlier point.
//
// While the log leads from the mark to the newest moment, it looks neither at bases nor at older
// files. So its cost does not grow with the backup.
func FindSince(ctx context.Context, b bucket.Bucket, since *Mark, w When) (*Point, error) {
	f := files{b, since.Settings.Cluster}
	if w == (When{}) {
		if p, settled, err := findNext(ctx, f, since); settled || err != nil {
			return p, err
		}
	}

	k, err := Open(ctx, b, f.cluster)
	if err != nil {
		return nil, err
	}
	p, err := k.Find(ctx, w)
	if err != nil {
		return nil, err
	}
	if p.needs[0].end.hash == since.Hash || w == (When{}) && p.Name.compareAge(since.File.name()) < 0 {
		return nil, nil
	}

	if ok, err := p.b.leadsFrom(ctx, since, p.Name.Number); !ok {
		return p, err
	}
	for s := range p.needs {
		p.continueShard(s, since)
	}
	return p, nil
}

// HasNext reports whether the writer of a mark has stored a later log file. It makes one request,
// so it misses the files of a later writer, which [FindSince] finds.
func HasNext(ctx context.Context, b bucket.Bucket, since *Mark) (bool, error) {
	next := Name{since.File.Token, since.File.Number + 1}
	entries, err := newChain(files{b, since.Settings.Cluster}).dir(ctx, next)
	return len(entries) > 0 && entries[len(entries)-1].Number >= next.Number, err
}

// findNext plans the way from a mark to the newest moment. settled is false if that needs a base.
func findNext(ctx context.Context, f files, since *Mark) (_ *Point, settled bool, _ error) {
	k, err := openFrom(ctx, f, since.File.Number)
	switch {
	case err != nil:
		return nil, false, err
	case len(k.beyond) > 0:
		return nil, false, k.beyond[0]
	case k.head == nil || k.head.Log.File.name().compareAge(since.File.name()) < 0:
		return nil, false, fmt.Errorf("%v ends before the restore point %v: %w", f.bucket,
			since.Moment(), ErrBehind)
	case k.head.Log.Last.name().compareAge(since.File.name()) <= 0:
		return nil, true, nil
	}

	h, err := k.read(ctx, k.head.Log.Last)
	if err != nil {
		return nil, false, err
	}
	if since.Sealed && h.key == nil {
		return nil, false, refuse("cannot trust file %s: it is unencrypted but follows encrypted "+
			"ones, so it may be forged; remove such files, or start over without the key", h.Path)
	}
	if ok, err := k.leadsFrom(ctx, since, h.Log.File.Number); !ok {
		return nil, false, err
	}

	p := k.newPoint(h)
	for s := range p.needs {
		p.needs[s].end = h
		if !p.continueShard(s, since) {
			return nil, false, nil
		}
	}
	return p, true, nil
}

// leadsFrom reports whether the chain has a mark, and all files from there up to a number.
func (c *chain) leadsFrom(ctx context.Context, since *Mark, upTo uint64) (bool, error) {
	if !c.has(since.File.name()) || upTo <= since.File.Number || c.head.Settings != since.Settings {
		return false, nil
	}

	_, err := c.between(ctx, since.File.Number, upTo)
	if isFault(err) {
		return false, nil
	}
	return err == nil, err
}

// continueShard makes the state at a mark the base of a shard, unless a gap lies in between. It is
// a base without parts, so the replay checks its link to the point like that of any other.
func (p *Point) continueShard(s int, since *Mark) bool {
	d := &p.needs[s]
	x := &index{Start: since.File, StartHash: since.Hash, Bytes: since.Bytes[s]}
	if !x.leadsTo(d.end.Log, ring.ShardID(s)) {
		return false
	}

	d.base = &base{start: since.File.name(), index: x}
	d.continues = true
	p.Shards[s].Position = d.end.Log.Shards[s].position()
	return true
}
