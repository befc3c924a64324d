package backup

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
)

// Report is what Verify has found.
type Report struct {
	Files    int
	Bytes    int64
	Compared int      // shards that have two bases to compare
	Faults   []string // empty if the backup is sound
	Notes    []string
	Newest   Moment // the newest restore point that works; zero if none does
	// IsStale says that Newest is older than a running cluster leaves it. It is no fault, because
	// the cluster may be stopped, and it is never set for copies.
	IsStale bool
}

// staleAfter is far more than the minute after which even an idle cluster stores a restore point.
// So a restart, or a replica of the bucket that lags, does not reach it.
const staleAfter = time.Hour

const (
	fullRemedy = "if the cluster still runs, run `ringfence backup now --full`: " +
		"the restore points after it need no earlier file"
	copyRemedy = "if another place still has the restore point, `ringfence backup copy` from " +
		"there repairs this copy"
)

func (r *Report) fault(err error) {
	if len(r.Faults) == 0 {
		r.Notes = append(r.Notes, fullRemedy)
	}
	if !slices.Contains(r.Faults, err.Error()) {
		r.Faults = append(r.Faults, err.Error())
	}
}

// Verify reads all files, and checks that the last two bases of each shard lead to the same state.
// For that it needs room for two copies of the data in tempDir. progress may be nil.
func (b *Backup) Verify(ctx context.Context, tempDir string,
	progress func(done, total int64)) (r Report, failure error) {
	defer func() {
		if i := slices.Index(r.Notes, fullRemedy); i >= 0 && b.HoldsCopies() {
			r.Notes[i] = copyRemedy
		}
		if !IsBucketError(failure) {
			if err := b.checkPresent(ctx); err != nil {
				r.Faults, r.Notes, failure = nil, nil, err
			}
		}
	}()
	all, err := b.inventory(ctx)
	if err != nil {
		return r, err
	}
	for _, why := range all.faults {
		r.fault(why)
	}
	if err := b.checkPlainHead(ctx); errors.As(err, new(refusal)) {
		r.fault(err)
	} else if err != nil {
		return r, err
	}
	if err := b.readAll(ctx, all.files, &r, progress); err != nil {
		return r, err
	}
	for _, c := range all.chains[1:] {
		if err := c.verifyEarlier(ctx, tempDir, &r); err != nil {
			return r, err
		}
	}
	p, err := b.newestWorking(ctx, b.head.Log.File.Number, nil)
	switch {
	case err != nil:
		return r, err
	case p == nil:
		r.fault(errors.New("there is no usable restore point"))
		return r, nil
	case p.Name != b.head.Log.Last.name():
		r.Notes = append(r.Notes, fmt.Sprintf("there is no usable restore point after %v",
			p.Moment))
	}
	r.Newest = p.Moment
	r.IsStale = !b.HoldsCopies() && b.opened.Sub(p.Time) > staleAfter+b.Activity().Every
	err = b.compareBases(ctx, p, tempDir, &r)
	if isFault(err) {
		r.fault(err)
		return r, nil
	}
	return r, err
}

// verifyEarlier compares the bases of an earlier chain.
func (b *Backup) verifyEarlier(ctx context.Context, tempDir string, r *Report) error {
	p, err := b.newestWorking(ctx, b.head.Log.File.Number, nil)
	if err != nil || p == nil || b.HoldsCopies() {
		return err
	}
	r.Notes = append(r.Notes, fmt.Sprintf("the backup started over after %v, as it does when a "+
		"mount is missing; the earlier files were checked too", p.Moment))
	compared := r.Compared // it counts shards, not chains
	err = b.compareBases(ctx, p, tempDir, r)
	r.Compared = compared
	if isFault(err) {
		r.fault(err)
		return nil
	}
	return err
}

func (b *Backup) readAll(ctx context.Context, all []listed, r *Report,
	progress func(done, total int64)) error {
	var total int64
	leftovers := 0
	all = slices.DeleteFunc(all, func(f listed) bool {
		if !f.counts {
			leftovers++
		} else {
			total += f.size
		}
		return !f.counts
	})
	if leftovers > 0 {
		r.Notes = append(r.Notes, fmt.Sprintf("files that no restore needs, and that were not "+
			"read: %d. They are leftovers, or are newer than this check", leftovers))
	}
	run := &replay{Point: &Point{b: b}, dry: true}
	hashes := map[*Backup]map[uint64]hash{} // chains use the same numbers
	size := func(i int) int64 { return all[i].size }
	return inOrder(ctx, len(all), size, func(ctx context.Context, i int) (func() error, error) {
		f := all[i]
		var use func() error
		o, err := b.open(ctx, f.path, f.size)
		if err == nil {
			err = f.check(o.header)
		}
		if err == nil {
			use, err = run.sections(ctx, o, func(ring.ShardID) bool { return true })
		}
		return func() error {
			if err == nil && o.Log != nil {
				if hashes[f.chain] == nil {
					hashes[f.chain] = map[uint64]hash{}
				}
				err = link(hashes[f.chain], o.header)
			}
			if err == nil {
				err = use()
			}
			r.Files, r.Bytes = r.Files+1, r.Bytes+f.size
			if progress != nil {
				progress(r.Bytes, total)
			}
			if _, ok := errors.AsType[*fileError](err); !ok {
				return err
			}
			if errors.Is(err, errMissing) { // it was listed
				r.Notes = append(r.Notes, fmt.Sprintf("file %s was deleted meanwhile", f.path))
			} else {
				r.fault(err)
			}
			why := (&fileError{f.path, errDamaged})
			if f.base != nil {
				f.base.fault = why
			} else {
				b.bad[f.log.name()] = why
			}
			return nil
		}, nil
	})
}

func (f *listed) check(h *header) error {
	switch {
	case f.size > h.size():
		return &fileError{f.path, damaged("it has %d bytes too many", f.size-h.size())}
	case f.hash != nil && *f.hash != h.hash:
		return &fileError{f.path, damaged("it is not the part that the index names")}
	case (f.base == nil) != (h.Log != nil):
		return &fileError{f.path, damaged("it is of the wrong kind")}
	}
	return nil
}

// compareBases replays p from the newest bases and from those before, and compares the states. The
// second way goes through more of the log, so a write that the log lacks shows.
func (b *Backup) compareBases(ctx context.Context, p *Point, tempDir string, r *Report) error {
	older := *p
	older.needs = slices.Clone(p.needs)
	shards := []ring.ShardID{}
	for s := range ring.ShardID(len(p.needs)) {
		d := &older.needs[s]
		x, _, err := b.baseFor(ctx, d.end.Log, s, d.base.start.Number)
		if err == nil && x != nil {
			_, err = b.between(ctx, x.start.Number, d.base.start.Number)
		}
		if err != nil && !isFault(err) {
			return err
		}
		if err == nil && x != nil {
			d.base, shards = x, append(shards, s)
		}
	}
	if len(shards) == 0 {
		return nil
	}

	state, err := openScratch(tempDir, "ringfence-verify-")
	if err != nil {
		return err
	}
	defer state.close()

	for way, from := range []*Point{p, &older} {
		run := &replay{Point: from, sel: Selection{Shards: shards},
			apply: func(s ring.ShardID, ws []shard.Write) error {
				return state.applyUnder(statePrefix(way, s), ws)
			}}
		if err := run.run(ctx); err != nil {
			return err
		}
	}
	for _, s := range shards {
		key, differ, err := firstDifference(state.db, statePrefix(0, s), statePrefix(1, s))
		if err != nil {
			return explainScratch(err)
		}
		r.Compared++
		if differ {
			r.fault(fmt.Errorf("base snapshots %s and %s lead to different states, first at %s",
				older.needs[s].base.dir, p.needs[s].base.dir, shard.DescribeKey(key)))
		}
	}
	return nil
}

type quiet struct{ pebble.Logger }

func (quiet) Infof(string, ...any) {}

func statePrefix(way int, s ring.ShardID) []byte {
	return binary.BigEndian.AppendUint16([]byte{byte(way)}, uint16(s))
}

func store(db *pebble.DB, prefix []byte, ws []shard.Write) (err error) {
	b := db.NewBatch()
	defer b.Close()
	for _, w := range ws {
		key := slices.Concat(prefix, w.Key)
		switch {
		case !w.Delete:
			err = b.Set(key, w.Value, nil)
		case !w.IsRange():
			err = b.Delete(key, nil)
		case below(w.Key, w.End):
			err = b.DeleteRange(key, slices.Concat(prefix, w.End), nil)
		}
		if err != nil {
			return err
		}
	}
	return b.Commit(pebble.NoSync)
}

// firstDifference compares the keys under two prefixes of the same length.
func firstDifference(db *pebble.DB, p, q []byte) (key []byte, differ bool, err error) {
	var its [2]*pebble.Iterator
	for i, prefix := range [][]byte{p, q} {
		o := &pebble.IterOptions{LowerBound: prefix, UpperBound: shard.PrefixEnd(prefix)}
		if its[i], err = db.NewIter(o); err != nil {
			return nil, false, err
		}
		defer func() { err = errors.Join(err, its[i].Close()) }()
		its[i].First()
	}
	for a, b := its[0], its[1]; a.Valid() || b.Valid(); a.Next() {
		if !a.Valid() || b.Valid() && bytes.Compare(b.Key()[len(p):], a.Key()[len(p):]) < 0 {
			return bytes.Clone(b.Key()[len(p):]), true, nil
		}
		if !b.Valid() || !bytes.Equal(a.Key()[len(p):], b.Key()[len(p):]) ||
			!bytes.Equal(a.Value(), b.Value()) {
			return bytes.Clone(a.Key()[len(p):]), true, nil
		}
		b.Next()
	}
	return nil, false, nil
}
