package backup

import (
	"context"
	"errors"
	"slices"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/backup/bucket"
)

// base is the directory of a base, finished or not.
type base struct {
	start Name
	dir   string
	index *index // nil until it is read
	fault error  // why it cannot be used

	encrypted bool // its index is
}

// unfinished reports whether the base is known to have no index.
func (x *base) unfinished() bool { return x.index == nil && errors.Is(x.fault, errMissing) }

// basesOf returns the bases of a shard, oldest first. Several goroutines may use the bases of
// different shards at once.
func (b *Backup) basesOf(ctx context.Context, s ring.ShardID) ([]*base, error) {
	if b.bases[s] != nil {
		return b.bases[s], nil
	}
	entries, err := b.list(ctx, basesDir(b.cluster, s))
	if err != nil {
		return nil, err
	}
	found := []*base{}
	for _, e := range entries {
		if n, ok := parseName(e.Name); ok && e.Dir && n.String() == e.Name {
			found = append(found, &base{start: n, dir: baseDir(b.cluster, s, n)})
		}
	}
	slices.SortFunc(found, func(x, y *base) int { return x.start.compare(y.start) })
	b.bases[s] = found
	return found, nil
}

// readIndex sets the index of x, or its fault.
func (b *Backup) readIndex(ctx context.Context, x *base) error {
	if x.index != nil || x.fault != nil {
		return nil
	}
	o, err := b.open(ctx, x.dir+"/"+indexName, 0)
	if err == nil && (o.Index == nil || o.Index.Start.name() != x.start) {
		err = &fileError{o.Path, damaged("it is not the index of this base snapshot")}
	} else if err == nil {
		err = b.checkEncrypted(o.header, x.start)
	}
	switch {
	case err == nil:
		x.index, x.encrypted = o.Index, o.key != nil
	case isFault(err):
		x.fault = err
	default:
		return err
	}
	return nil
}

// listParts returns the files of a base. It sets the fault of x if they are not those of its index.
func (b *Backup) listParts(ctx context.Context, x *base) ([]bucket.Entry, error) {
	entries, err := b.list(ctx, x.dir)
	if err != nil || x.index == nil || x.fault != nil {
		return entries, err
	}
	sizes := map[string]int64{}
	for _, e := range entries {
		sizes[e.Name] = e.Size
	}
	for i, p := range x.index.Parts {
		if size, ok := sizes[partName(i)]; !ok {
			x.fault = &fileError{x.dir + "/" + partName(i), errMissing}
		} else if size < p.Size {
			x.fault = &fileError{x.dir + "/" + partName(i), errCut}
		}
	}
	return entries, nil
}

// baseFor returns the newest base that leads to shard s at the end of l and began before the file
// with the number `before`, or nil. faults says why newer ones cannot be used.
func (b *Backup) baseFor(ctx context.Context, l *log, s ring.ShardID,
	before uint64) (_ *base, faults []error, _ error) {
	all, err := b.basesOf(ctx, s)
	if err != nil {
		return nil, nil, err
	}
	var missing []error
	known := b.nameOf(l.Shards[s].Base) // the writer had finished this one
	if known.Number != 0 && known.Number < before &&
		!slices.ContainsFunc(all, func(x *base) bool { return x.start == known }) {
		missing = []error{&fileError{baseDir(b.cluster, s, known) + "/" + indexName, errMissing}}
	}
	for _, x := range slices.Backward(all) {
		n := x.start.Number
		if n >= before || !b.has(x.start) || n < l.Shards[s].Since {
			continue
		}
		if err := b.readIndex(ctx, x); err != nil {
			return nil, nil, err
		}
		switch {
		case x.index != nil && !x.index.leadsTo(l, s), x.unfinished() && x.start != known:
		case x.fault != nil:
			faults = append(faults, x.fault)
		case n > known.Number: // retention deletes a base that a newer one has replaced
			return x, faults, nil
		default:
			return x, append(missing, faults...), nil
		}
	}
	return nil, append(missing, faults...), b.checkUnlocked(l.Shards[s].Base)
}
