package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
)

// Point is a state that can be restored: a moment, or the end of the backup.
type Point struct {
	Moment
	Bookmark string // Name as users know it
	IsMoment bool
	Settings
	Shards []ShardPoint
	Notes  []string // for the operator; Replay may add more

	b     *Backup
	needs []need // by shard
}

// ShardPoint is where a Point is in one shard.
type ShardPoint struct {
	shard.Position
	Missing bool // the backup does not have the shard there
}

// need is what gives one shard: a base, and the log after it up to the end of a file.
type need struct {
	base   *base // nil if there is none
	end    *header
	faults []error // of newer bases
	// continues says that base is the reader's own state at a Mark.
	continues bool
}

// errNoBase means that all files are intact, but a shard has no base yet.
var errNoBase = errors.New("has no base snapshot there: the backup had just begun, or had a gap")

var errNoMoment = errors.New("no restore point had been created")

var errTooOld = errors.New("is too old: the backup begins later")

// IsMissing reports whether a read has failed because the bucket lacks a file. In a replica of a
// bucket, the file may still arrive.
func IsMissing(err error) bool { return errors.Is(err, errMissing) }

// IsEarly reports whether Find has failed only because the writer has not stored enough yet.
func IsEarly(err error) bool { return errors.Is(err, errNoBase) || errors.Is(err, errNoMoment) }

// Find returns the point that is wanted. It never returns an earlier one in place of one that a
// fault has spoiled: it fails, and says what there is.
func (b *Backup) Find(ctx context.Context, w When) (*Point, error) { return b.find(ctx, w, false) }

// FindObject is Find for the shard of one object. It marks all other shards as missing.
func (b *Backup) FindObject(ctx context.Context, w When, class, key string) (*Point, error) {
	return b.FindShard(ctx, w, ring.ShardOf(class, key, b.head.Settings.Shards))
}

// FindShard is Find for a reader of one shard.
func (b *Backup) FindShard(ctx context.Context, w When, s ring.ShardID) (*Point, error) {
	w.only = &s
	return b.find(ctx, w, false)
}

// Salvage is Find, but marks the shards as missing of which no base can be read. It reads the bases
// to know.
func (b *Backup) Salvage(ctx context.Context, w When) (*Point, error) {
	p, err := b.find(ctx, w, true)
	if err != nil {
		return nil, err
	}
	r := &replay{Point: p, dry: true}
	for s := range p.Shards {
		if p.Shards[s].Missing {
			continue
		}
		if err := r.base(ctx, ring.ShardID(s)); isFault(err) {
			p.lose(s, err)
		} else if err != nil {
			return nil, err
		}
	}
	return p, nil
}

func (b *Backup) find(ctx context.Context, w When, lenient bool) (*Point, error) {
	if err := w.checkCluster(b.cluster); err != nil {
		return nil, err
	}
	if w.name.Number == 0 {
		if err := b.checkPlainHead(ctx); err != nil {
			return nil, err
		}
	}
	newest := b
	b, err := b.chainAt(ctx, w)
	if errors.Is(err, ErrKey) {
		b, err = newest.findChainPastLocked(ctx, w, err)
	}
	if err != nil {
		return nil, err
	}
	h, err := b.locate(ctx, w)
	if err == nil && !b.has(h.Log.File.name()) {
		// A writer stored it while it was replaced. It is a moment all the same, of another chain.
		other := *b.chain
		b = &Backup{chain: &other, bases: b.bases, whole: b.whole}
		err = b.follow(ctx, h)
	}
	var p *Point
	if err == nil {
		p, err = b.planShards(ctx, h, w.only, w.end, lenient || w.end)
	}
	if w == (When{}) && errors.Is(err, errNoBase) {
		// The newest moment is the newest that has its bases. No file is at fault.
		if p, failed := b.newestWorking(ctx, b.head.Log.File.Number, nil); failed != nil {
			return nil, failed
		} else if p != nil {
			p.Notes = append(slices.Concat(newest.notes, p.Notes),
				fmt.Sprintf("later restore points are unusable: %v", err))
			return p, nil
		}
	}
	if err != nil {
		if !isFault(err) {
			b = newest // it knows the spans of all chains
		}
		upTo := b.head.Log.File.Number
		if h != nil {
			upTo = h.Log.File.Number
		}
		var sel Selection
		if w.only != nil {
			sel.Shards = []ring.ShardID{*w.only}
		}
		if w.only == nil && !w.time.IsZero() && (errors.Is(err, errTooOld) || IsEarly(err)) {
			return nil, b.suggestAncestor(ctx, w, b.explain(ctx, err, upTo, sel))
		}
		return nil, b.explain(ctx, err, upTo, sel)
	}
	p.Notes = slices.Concat(newest.notes, p.Notes)
	if w.name.Number != 0 && w.cluster == "" {
		p.Bookmark = p.Name.String() // scripts compare it with what they gave
	}
	if after := w.time.Sub(p.Time); !w.time.IsZero() && after > idleEvery*3/2 {
		p.Notes = append(p.Notes, fmt.Sprintf("restore point %v is %v before the time that was "+
			"asked for: the backup created none in between", p.Moment, after.Round(time.Second)))
	}
	if w.end {
		for _, why := range b.beyond {
			p.Notes = append(p.Notes, fmt.Sprintf("%v; the backup ends before it", why))
		}
	}
	return p, nil
}

// refusal is an error of the operator's choice, and not of a file or of the bucket.
type refusal struct{ error }

func refuse(format string, a ...any) error { return refusal{fmt.Errorf(format, a...)} }
func (r refusal) Unwrap() error            { return r.error }

// locate returns the log file at whose end w is.
func (b *Backup) locate(ctx context.Context, w When) (*header, error) {
	switch {
	case w.end:
		return b.head, nil
	case w.future:
		return nil, refuse("%s is in the future", w.time.UTC().Format(timeShown))
	case w.name.Number != 0:
		return b.named(ctx, w.name)
	case !w.time.IsZero():
		return b.timed(ctx, w)
	case len(b.beyond) > 0:
		return nil, b.beyond[0]
	}
	return b.lastMoment(ctx, b.head)
}

func (b *Backup) lastMoment(ctx context.Context, h *header) (*header, error) {
	if h.Log.Last.Number == 0 {
		return nil, refuse("%w by %s", errNoMoment, h.Log.File.time().Format(timeShown))
	}
	return b.read(ctx, h.Log.Last)
}

func (b *Backup) named(ctx context.Context, n Name) (*header, error) {
	e, err := b.entry(ctx, n)
	if errors.Is(err, errMissing) {
		if low, failed := b.lowest(ctx); failed == nil && (!b.has(n) || n.Number < low) {
			return nil, refuse("cluster %v has no restore point %v", b.cluster, n)
		}
		return nil, b.withTime(ctx, n.Number, err)
	} else if err != nil {
		return nil, err
	}
	h, err := b.read(ctx, e.ref)
	switch {
	case err != nil:
		return nil, err
	case !h.Log.isMoment():
		return nil, refuse("file %s does not end at a restore point", h.Path)
	}
	return h, nil
}

// timed finds the last moment that is not after a time.
func (b *Backup) timed(ctx context.Context, w When) (*header, error) {
	low, err := b.lowest(ctx)
	if err != nil {
		return nil, err
	}
	found, err := b.findByTime(ctx, low, w.time)
	if err != nil {
		return nil, err
	}
	at := w.time.UTC().Format(timeShown)
	var unknown error // about the file after this one, which may be the one that is wanted
	if len(b.beyond) > 0 {
		unknown = b.beyond[len(b.beyond)-1]
	}
	for n := min(found+1, b.head.Log.File.Number); n >= low; n-- {
		e, err := b.entry(ctx, b.nameOf(n))
		switch {
		case isFault(err):
			unknown = b.withTime(ctx, n, err)
			continue
		case err != nil:
			return nil, err
		case e.time().After(w.time):
			unknown = nil
			continue
		case unknown != nil && e.time().Before(w.time):
			return nil, unknown
		}
		h, err := b.read(ctx, e.ref)
		if err != nil {
			return nil, err
		}
		gap := h.Log.lastGap()
		switch next, err := b.at(ctx, n+1); {
		case IsBucketError(err): // that file may tell of a gap
			return nil, err
		case err == nil && w.time.After(h.Log.Last.time()):
			gap = next.Log.lastGap()
		}
		if gap > max(h.Log.Last.Number, 1) {
			return nil, refuse("the backup has a gap at %s", at)
		}
		return b.lastMoment(ctx, h)
	}
	return nil, refuse("%s %w", at, errTooOld)
}

// plan finds the files that lead to the end of h. With toEnd, a shard that has no base there ends
// before its last gap. If lenient, a shard without a base is missing, and no error.
func (b *Backup) plan(ctx context.Context, h *header, toEnd, lenient bool) (*Point, error) {
	return b.planShards(ctx, h, nil, toEnd, lenient)
}

// planShards is plan for one shard, or for all if only is nil.
func (b *Backup) planShards(ctx context.Context, h *header, only *ring.ShardID,
	toEnd, lenient bool) (*Point, error) {
	n := h.Settings.Shards
	p := b.newPoint(h)
	p.IsMoment = p.IsMoment && !toEnd
	find := func(ctx context.Context, s int, end *header) (err error) {
		if only != nil && s != int(*only) {
			p.Shards[s].Missing = true
			return nil
		}
		d := &p.needs[s]
		d.end = end
		d.base, d.faults, err = b.baseFor(ctx, end.Log, ring.ShardID(s), end.Log.File.Number+1)
		return err
	}
	err := forEach(ctx, n, func(ctx context.Context, s int) error { return find(ctx, s, h) })
	if err != nil {
		return nil, err
	}
	checked := map[*header]uint64{} // from where on the log files up to each end are there
	for s := range p.needs {
		if p.Shards[s].Missing {
			continue
		}
		d := &p.needs[s]
		for toEnd && d.base == nil && len(d.faults) == 0 {
			end, err := b.at(ctx, d.end.Log.Shards[s].Since-1)
			if isFault(err) {
				break
			} else if err != nil {
				return nil, err
			}
			if err := find(ctx, s, end); err != nil {
				return nil, err
			}
		}
		if d.base == nil {
			why := refuse("shard %d %w", s, errNoBase)
			if len(d.faults) > 0 {
				why = d.faults[0]
			}
			if !lenient {
				return nil, why
			}
			p.lose(s, why)
			continue
		}
		from, ok := checked[d.end]
		if !ok {
			from = d.end.Log.File.Number
		}
		if err := b.listAhead(ctx, d.base.start.Number, from); err != nil {
			return nil, err
		}
		if _, err := b.between(ctx, d.base.start.Number, from); err != nil {
			return nil, err
		}
		checked[d.end] = min(from, d.base.start.Number)
		p.Shards[s].Position = d.end.Log.Shards[s].position()
		for _, why := range d.faults {
			p.noteOlder(why)
		}
		if d.end != h {
			p.Notes = append(p.Notes, fmt.Sprintf("shard %d ends at %v, before a gap", s,
				d.end.Log.File.moment()))
		}
	}
	return p, nil
}

// newPoint returns the point at the end of h, without the way to it.
func (b *Backup) newPoint(h *header) *Point {
	n := h.Settings.Shards
	return &Point{Moment: h.Log.File.moment(), IsMoment: h.Log.isMoment(), Settings: h.Settings,
		Shards: make([]ShardPoint, n), b: b, needs: make([]need, n), Bookmark: h.bookmark()}
}

func (p *Point) lose(s int, why error) {
	p.Shards[s] = ShardPoint{Missing: true}
	p.Notes = append(p.Notes, fmt.Sprintf("shard %d is missing: %v", s, why))
}

func (p *Point) noteOlder(why error) {
	p.Notes = append(p.Notes, fmt.Sprintf("%v; an older base snapshot is used instead", why))
}

// spansShown bounds the spans in an error.
const spansShown = 10

// explain adds to an error what the operator can restore instead.
func (b *Backup) explain(ctx context.Context, cause error, upTo uint64, sel Selection) error {
	if isFault(cause) && b.HoldsCopies() {
		return fmt.Errorf("%w; other copies do not need that file: see `backup list`", cause)
	} else if isFault(cause) {
		p, err := b.newestWorking(ctx, upTo, &Selection{Shards: sel.Shards, Keys: sel.Keys})
		if err != nil {
			return cause
		}
		if p != nil {
			return fmt.Errorf("%w; the newest usable restore point before it is %v: choose it "+
				"with --at %v", cause, p.Moment, p.Bookmark)
		}
		if errors.Is(cause, errMissing) {
			cause = fmt.Errorf("%w: it is lost, or the restore point is too old", cause)
		}
	} else if _, ok := errors.AsType[refusal](cause); !ok {
		return cause
	}
	spans, err := b.allSpans(ctx, spansShown)
	if err != nil {
		return cause
	}
	if len(spans) == 0 {
		return fmt.Errorf("%w; cluster %v has no usable restore point", cause, b.cluster)
	}
	var list strings.Builder
	for _, s := range spans {
		fmt.Fprintf(&list, "\n  from %v to %v", s.First, s.Last)
	}
	return fmt.Errorf("%w; choose one of these restore points:%s", cause, &list)
}

// newestWorking returns the newest moment up to a number that can be restored, or nil. With prove,
// it reads what that selects: else the operator would learn of one fault with each try.
func (b *Backup) newestWorking(ctx context.Context, upTo uint64, prove *Selection) (*Point, error) {
	for range maxFaults {
		spans, err := b.spans(ctx, upTo, 1)
		if err != nil || len(spans) == 0 {
			return nil, err
		}
		h, err := b.at(ctx, spans[0].Last.Name.Number)
		var p *Point
		if err == nil {
			p, err = b.plan(ctx, h, false, false)
		}
		if err == nil && prove != nil {
			err = (&replay{Point: p, sel: *prove, dry: true}).run(ctx)
		}
		if !isFault(err) {
			return p, err
		}
	}
	return nil, errors.New("too many files are damaged")
}

// maxFaults is how many faults a search for a moment that works gets over.
const maxFaults = 100
