package rewind

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host"
	"github.com/ringfence/ringfence/node/internal/rewind/plan"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/store/shard"
)

const (
	// undecidedTime is how long objects stay closed without an undo point, even for a command that
	// keeps asking. It leaves room for a change of an owner, and for settleTime and undoTime.
	undecidedTime = 2 * time.Minute
	// rivalTime is how long a part waits for objects that another rewind has closed.
	rivalTime = 5 * time.Second
	// handoverTime is how long a token may outlast the first step that fails because it ends.
	handoverTime = 3 * time.Second
)

// part is the share of one shard in the rewind of a class, under one token.
type part struct {
	s   *Service
	key partKey
	w   *host.ShardRewinding

	// reached has a channel for each step from stepRead on, which is closed once it is taken.
	reached  map[shardStep]chan struct{}
	asked    chan struct{}                    // capacity 1; the job may no longer be open
	prepares chan func(context.Context) error // capacity 1
	mayClose chan struct{}                    // closed once all shards have read their data

	sources *sources // of the goroutine that prepares, and then of the one that writes

	// Under the service's lock.
	report     ShardResponse // of the preparation
	result     ShardResponse // of the writing
	lastAsked  time.Time
	closedAt   time.Time // zero until the first object is closed
	isPrepared bool      // prepares has been sent to
	isClosing  bool      // mayClose is closed
}

type partKey struct {
	shard ring.ShardID
	owner shard.Token
	job   string
}

// startPart returns the part of a job in a shard, which it starts if there is none.
func (s *Service) startPart(in ring.ShardID, job string) (*part, *actor.Error) {
	w, err := s.cfg.Host.ShardRewinding(in, job)
	if err != nil {
		return nil, err
	}
	key := partKey{in, w.Token(), job}
	s.mu.Lock()
	defer s.mu.Unlock()
	if p := s.parts[key]; p != nil {
		return p, nil
	}

	p := &part{s: s, key: key, w: w, lastAsked: time.Now(), asked: make(chan struct{}, 1),
		prepares: make(chan func(context.Context) error, 1), mayClose: make(chan struct{}),
		reached: map[shardStep]chan struct{}{stepRead: make(chan struct{}),
			stepClose: make(chan struct{}), stepFinish: make(chan struct{})}}
	if s.ctx.Err() == nil {
		s.parts[key] = p
		s.wg.Go(func() {
			p.run()
			s.forget(keptTime, func() { delete(s.parts, key) })
		})
	}
	return p, nil
}

func (s *Service) findPart(key partKey) *part {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.parts[key]
}

func (p *part) update(change func()) {
	p.s.mu.Lock()
	defer p.s.mu.Unlock()
	change()
}

func (p *part) status() (out ShardResponse) {
	p.update(func() { out = p.result })
	return out
}

// prepareOnce has the part select, read and close its objects, if its job is open.
func (p *part) prepareOnce(q *ShardRequest, start func() *selection) {
	isFirst := false
	p.update(func() { isFirst, p.isPrepared = !p.isPrepared, true })
	if isFirst {
		sel := start()
		p.prepares <- func(ctx context.Context) error { return p.prepare(ctx, q.Query, sel) }
	}
}

// poll waits a little for a step.
func (p *part) poll(ctx context.Context, step shardStep) (out ShardResponse) {
	p.update(func() {
		p.lastAsked = time.Now()
		if step == stepClose && !p.isClosing {
			p.isClosing = true
			close(p.mayClose)
		}
	})
	if step == stepFinish {
		select {
		case p.asked <- struct{}{}:
		default:
		}
	}

	isReady := false
	select {
	case <-p.reached[step]:
		isReady = true
	case <-time.After(stepTime):
	case <-ctx.Done():
	}
	p.update(func() {
		out = p.report
		if step == stepFinish {
			out = p.result
		}
	})
	out.IsReady, out.Token = isReady, p.key.owner
	return out
}

func (p *part) run() {
	ctx, cancel := context.WithCancelCause(p.s.ctx)
	var watching sync.WaitGroup
	defer watching.Wait()
	defer cancel(nil)
	watching.Go(func() {
		for !p.w.Lost() && sleep.For(ctx, watchPause) == nil {
		}
		cancel(errMoved)
	})
	defer func() { p.dropSources() }()

	left := len(p.w.Closed())
	p.update(func() {
		p.result.Left = left
		if left > 0 {
			p.closedAt = time.Now()
		}
	})
	job := p.awaitDecision(ctx)
	for wait := firstPause; ctx.Err() == nil; wait = min(2*wait, lastPause) {
		err := p.finish(ctx, job)
		if err == nil {
			p.noteError(ctx, nil)
			close(p.reached[stepFinish])
			return
		}
		p.noteError(ctx, err)
		sleep.For(ctx, wait)
	}
}

// noteError shows why the part is stuck, or that it no longer is.
func (p *part) noteError(ctx context.Context, err error) {
	text := ""
	if _, moved := errors.AsType[*shard.MovedError](err); moved || p.w.Lost() || ctx.Err() != nil {
		return
	} else if err != nil {
		text = fmt.Sprintf("%.2000s", err)
	}
	if text != "" && text != p.status().Error {
		p.s.cfg.Logger.Error("cannot finish the rewind of a class",
			"effect", "its objects in the shard stay closed", "shard", p.key.shard, "error", err)
	}
	p.update(func() { p.result.Error = text })
}

// awaitDecision prepares the part while its job is open, and returns the record after that. It
// fails the job if the preparation fails, or the command is gone. Only the record opens an object:
// a command may have seen it closed, and be about to decide.
func (p *part) awaitDecision(ctx context.Context) *plan.Job {
	var wg sync.WaitGroup
	defer wg.Wait()
	preparing, stop := context.WithCancel(ctx)
	defer stop()

	failed := make(chan error, 1)
	var prepares chan func(context.Context) error // nil until the job is known to be open
	var failure error
	for ctx.Err() == nil {
		job, err := p.consult(ctx, failure)
		p.noteError(ctx, err)
		if err == nil && !job.IsOpen(p.key.job) {
			return job
		} else if err == nil {
			prepares = p.prepares
		}

		select {
		case prepare := <-prepares:
			wg.Go(func() { failed <- prepare(preparing) })
		case err := <-failed:
			// Steps fail while the shard is handed over. Then the next owner continues the job.
			_, moved := errors.AsType[*shard.MovedError](err)
			if _, ofHost := err.(*actor.Error); moved || ofHost {
				sleep.For(ctx, handoverTime)
			}
			failure = err
		case <-p.asked:
		case <-time.After(firstPause):
		case <-ctx.Done():
		}
	}
	return nil
}

// consult returns the job's record, after failing the job if that is due.
func (p *part) consult(ctx context.Context, failure error) (*plan.Job, error) {
	p.update(func() {
		switch {
		case failure != nil:
		case time.Since(p.lastAsked) > ticketLife:
			failure = errInterrupted
		case !p.closedAt.IsZero() && time.Since(p.closedAt) > undecidedTime:
			failure = fmt.Errorf("there was no undo point within %v; run doctor", undecidedTime)
		}
	})
	if failure != nil && !p.w.Lost() {
		return p.s.failJob(ctx, p.key.job, failure)
	}
	r, err := p.s.loadJob(ctx, plan.KeyOfJob(p.key.job))
	return r.job, err
}

// prepare reads the data of the selected objects, and closes those that can be rewound.
func (p *part) prepare(ctx context.Context, q query, sel *selection) (err error) {
	if err := awaitClosing(ctx, sel.done); err != nil {
		return err
	} else if sel.err != nil {
		return sel.err
	}
	rec := shard.Rewind{Cluster: p.s.cfg.Cluster(), Moment: q.Moment}
	p.sources, err = p.s.readSources(ctx, p.key.shard, rec, q.Selection.Class, sel.keys)
	if err != nil {
		return err
	}

	counts := sel.counts
	var ids []actor.ID
	for _, key := range sel.keys {
		id := actor.ID{Class: q.Selection.Class, Key: key}
		err := p.sources.objects[key].err
		if err == nil {
			err = shard.CheckRecords(p.w.Stored(), id.Class, id.Key)
			if err != nil && !errors.Is(err, shard.ErrUnknownRecord) {
				return err
			}
		}
		if err != nil {
			plan.Skip(&counts, id.String(), err)
		} else {
			ids = append(ids, id)
		}
	}
	close(p.reached[stepRead])

	if err := awaitClosing(ctx, p.mayClose); err != nil {
		return err
	}
	taken, err := p.close(ctx, ids, rec)
	if err != nil {
		return err
	}
	for _, id := range taken {
		plan.Skip(&counts, id.String(), errors.New("another rewind has closed it; run doctor"))
	}
	if err := p.w.Settle(ctx, settleTime); err != nil {
		return err
	}
	p.update(func() { p.report.Counts, p.result.Left = counts, len(ids)-len(taken) })
	close(p.reached[stepClose])
	return nil
}

func awaitClosing(ctx context.Context, c <-chan struct{}) error {
	select {
	case <-c:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// close closes the objects, and returns those that rewinds of single objects keep closed.
func (p *part) close(ctx context.Context, ids []actor.ID, rec shard.Rewind) ([]actor.ID, error) {
	began := time.Now()
	p.update(func() {
		if p.closedAt.IsZero() {
			p.closedAt = began
		}
	})
	for {
		taken, err := p.w.Close(ids, rec)
		if err != nil || len(taken) == 0 {
			return nil, err
		}
		ids = slices.DeleteFunc(slices.Clone(ids), func(id actor.ID) bool {
			_, isTaken := taken[id]
			return !isTaken
		})
		if time.Since(began) < rivalTime && sleep.For(ctx, watchPause) == nil {
			continue
		}
		// Otherwise two rewinds could share a class between them, and each report half of it.
		for rival := range maps.Values(taken) {
			if rival.Job != "" {
				return nil, errors.New("another rewind of the class has closed some of the " +
					"objects; wait until it has ended, or run doctor")
			}
		}
		return ids, ctx.Err()
	}
}

func (p *part) dropSources() {
	if p.sources != nil {
		p.sources.file.close()
		p.sources = nil
	}
}
