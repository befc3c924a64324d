package rewind

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ringfence/ringfence/actor/host"
	"github.com/ringfence/ringfence/actor/host/tail"
	"github.com/ringfence/ringfence/node/internal/rewind/plan"
	"github.com/ringfence/ringfence/transport"
)

// A node writes many objects at once, so that their batches share fsyncs. The bounds keep the bytes
// in flight small, because calls of other objects wait behind them.
const (
	maxWriters      = 128
	maxLargeWriters = 4
	largeBatch      = 64 << 10

	// Clearing and opening an object write about stepKeys keys, each with the object's name and
	// keyBytes more.
	stepKeys = 24
	keyBytes = 32
)

// finish opens the closed objects: as they are if the job has failed, and otherwise rewound.
func (p *part) finish(ctx context.Context, job *plan.Job) error {
	var untouched, forward []*host.Rewinding
	for _, w := range p.w.Closed() {
		if rec, _ := w.Record(); job.UndoFor(p.key.shard, rec) == "" {
			untouched = append(untouched, w)
		} else {
			forward = append(forward, w)
		}
	}
	p.update(func() { p.result.Left = len(forward) })
	if err := p.w.Abandon(untouched); err != nil || len(forward) == 0 {
		return err
	}

	slices.SortFunc(forward, func(a, b *host.Rewinding) int {
		return strings.Compare(a.Object().Key, b.Object().Key)
	})
	if err := p.needSources(ctx, forward); err != nil {
		return err
	}
	p.update(func() { p.result.Notes = plan.AddNotes(p.result.Notes, p.sources.notes) })

	var wg sync.WaitGroup
	var first error
	pace := newPacer(p.s.cfg.Backup)
	for _, w := range forward {
		pace.waitBytes(ctx, stepKeys*(keyBytes+len(w.Object().String())))
		if acquire(ctx, p.s.writers) != nil {
			break
		}
		wg.Go(func() {
			defer func() { <-p.s.writers }()
			if err := p.rewind(ctx, w, job, pace); err != nil {
				p.update(func() { first = cmp.Or(first, fmt.Errorf("%v: %w", w.Object(), err)) })
			}
		})
	}
	wg.Wait()
	return cmp.Or(context.Cause(ctx), first)
}

// needSources reads the backup, unless this owner has done so for all the objects.
func (p *part) needSources(ctx context.Context, objects []*host.Rewinding) (err error) {
	var keys []string
	for _, w := range objects {
		keys = append(keys, w.Object().Key)
	}
	isMissing := func(key string) bool { return p.sources.objects[key] == nil }
	if p.sources != nil && !slices.ContainsFunc(keys, isMissing) {
		return nil
	}

	p.dropSources()
	rec, mine := objects[0].Record()
	if !mine {
		return host.ErrReplaced
	}
	p.sources, err = p.s.readSources(ctx, p.key.shard, rec, objects[0].Object().Class, keys)
	return err
}

// rewind writes one object and opens it.
func (p *part) rewind(ctx context.Context, w *host.Rewinding, job *plan.Job, pace *pacer) error {
	began := time.Now()
	rec, _ := w.Record()
	undo := job.UndoFor(p.key.shard, rec)
	notes, err := p.write(ctx, w, undo, pace)
	if err != nil && !errors.Is(err, host.ErrReplaced) {
		return err
	}

	id := w.Object()
	p.update(func() {
		p.result.Left--
		p.result.Notes = plan.AddNotes(p.result.Notes, notes)
		if err != nil {
			plan.Skip(&p.result.Counts, id.String(), err)
		}
	})
	if err == nil {
		p.s.cfg.Host.Tail().Add(&tail.Record{At: began.UTC(), Class: id.Class, Key: id.Key,
			Kind: "rewind", Method: "Rewind", Outcome: tail.OK, Token: uint64(p.key.owner),
			Run: time.Since(began).Microseconds(), Chain: []string{},
			Logs: []tail.Log{{At: time.Now().UTC(), Level: "INFO", Msg: "an object was rewound",
				Attrs: map[string]any{"moment": rec.Moment, "undo": undo}}}}, false)
	}
	return nil
}

func (p *part) write(ctx context.Context, w *host.Rewinding, undo string,
	pace *pacer) (notes []string, _ error) {
	from := p.sources.objects[w.Object().Key]
	if from.err != nil {
		return nil, from.err
	}
	if err := w.Clear(undo); err != nil {
		return nil, err
	}
	for _, b := range from.batches {
		if err := p.writeBatch(ctx, w, b, pace); err != nil {
			return nil, err
		}
	}

	var result transport.RewindResponse
	ws, err := planOpening(w, &from.last, false, &result)
	if err != nil {
		return nil, err
	}
	return result.Notes, w.Finish(from.last.Alarm, from.last.Version, ws, nil)
}

func (p *part) writeBatch(ctx context.Context, w *host.Rewinding, b batch, pace *pacer) error {
	pace.waitBytes(ctx, b.Size)
	if p.sources.file.entries[b.entry].size > largeBatch { // all of the entry is read
		if err := acquire(ctx, p.s.largeWriters); err != nil {
			return err
		}
		defer func() { <-p.s.largeWriters }()
	}
	ws, err := p.sources.file.read(b)
	if err != nil {
		return err
	}
	return w.Write(ws)
}
