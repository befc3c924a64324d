package js

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
)

// A sender ends when it has its reply. So a method that saves a stream in the background needs the
// rule of an upload (fetch_upload.go): its reply waits for the streams that may still be read.
//
// Unlike the body of a fetch, such a stream may be endless, or its sender may write it only after
// the reply. So the reply does not wait forever. The stream is then kept: the instances at both of
// its ends live on while it flows. Otherwise a pause would decide whether the data is saved.

const (
	// replyPause is how often a reply that waits checks that its streams still make progress.
	replyPause = 2 * time.Second
	// replyTime is how long it waits for a stream without a declared length.
	replyTime = 10 * time.Second
	// keptPrefix begins the secret of a pushKept.
	keptPrefix = "?"
)

// keepArguments is keepUpload for the streams of a method that has returned result.
func (o *object) keepArguments(ctx context.Context, inlets []*inlet, result any) error {
	wanted := listWanted(inlets)
	if len(wanted) == 0 || needsItsCaller(result) {
		markKept(wanted)
		return nil
	}
	defer func() { markKept(listClaimed(wanted)) }()
	return o.awaitUpload(ctx, wanted[0].in, func(ctx context.Context) { awaitArrival(ctx, wanted) })
}

// keepArguments is object.keepArguments for an entrypoint.
func (r *request) keepArguments(ctx context.Context, inlets []*inlet, result any) error {
	wanted := listWanted(inlets)
	if len(wanted) == 0 || needsItsCaller(result) {
		markKept(wanted)
		return nil
	}
	defer func() { markKept(listClaimed(wanted)) }()

	release := r.hold() // it is not hung meanwhile
	defer release()
	arrived := make(chan struct{})
	go func() {
		defer close(arrived)
		awaitArrival(ctx, wanted)
	}()
	return r.drive(ctx, arrived)
}

// listWanted returns the streams that flow, and may still be read.
func listWanted(inlets []*inlet) (wanted []*inlet) {
	for _, l := range inlets {
		if l.whole == nil && l.mayBeReadLater() {
			wanted = append(wanted, l)
		}
	}
	return wanted
}

// listClaimed returns the streams that code has begun to read, or for which a promise of waitUntil
// may be waiting. Otherwise any timer would make a refusal wait for the whole upload.
func listClaimed(inlets []*inlet) []*inlet {
	return slices.DeleteFunc(slices.Clone(inlets),
		func(l *inlet) bool { return !l.used.Load() && !l.in.hasWaitUntil() })
}

// needsItsCaller reports whether a result has streams or stubs. Its reply must not wait: the
// arguments may flow only as fast as the caller uses the result, as in an echo.
func needsItsCaller(result any) bool {
	if !isPayload(result) {
		return false
	}
	tree := engine.Args(result.([]any))
	return tree.Any(4) != nil ||
		slices.ContainsFunc(readBodies(tree.List(2)), func(b answer) bool { return b.rest != nil })
}

// awaitArrival waits until all bodies have arrived, or the reply must not wait any longer. It reads
// them side by side, because one source may feed several.
func awaitArrival(ctx context.Context, all []*inlet) {
	for _, l := range all {
		if l.in.iso.rt.hasPlentyOfRoom() {
			l.Prefetch(keptUpload / int64(len(all)))
		}
	}

	began, arrived := time.Now(), countArrived(all)
	check := time.NewTicker(replyPause)
	defer check.Stop()
	for rest := all; len(rest) > 0; {
		_, changed := rest[0].Progress()
		if changed == nil {
			rest = rest[1:]
			continue
		}

		select {
		case <-changed:
		case <-ctx.Done():
			return
		case <-check.C:
			before := arrived
			arrived = countArrived(all)
			if arrived == before || len(listClaimed(rest)) == 0 ||
				rest[0].Length() < 0 && time.Since(began) >= replyTime {
				return
			}
		}
	}
}

func countArrived(all []*inlet) (total int64) {
	for _, l := range all {
		n, _ := l.Progress()
		total += n
	}
	return total
}

// markKept marks the bodies that have not arrived.
func markKept(wanted []*inlet) {
	for _, l := range wanted {
		_, changed := l.Progress()
		l.kept.Store(changed != nil)
	}
}

// askWhetherKept asks an object which of the streams of a call it has kept.
func (f *stubFetch) askWhetherKept(flowing []*argumentStream) {
	var all sync.WaitGroup
	for _, s := range flowing {
		if s.from.life.Err() != nil {
			continue
		}
		all.Go(func() {
			question := encodePush(pushKept, 0, keptPrefix+s.secret, nil)
			raw, err := f.send(s.from.life, pushMethod, question)
			s.kept = err == nil && len(raw) == 1 && raw[0] == packedYes
		})
	}
	all.Wait()
}

// keepAlive lets an instance live on until the stream closes, has paused for lingerTime, or has
// flowed for as long as a call may take.
func (s *argumentStream) keepAlive(in *instance) {
	release := in.holdForStream()
	go func() {
		defer release()
		ctx, cancel := context.WithTimeout(s.from.life, callTime)
		defer cancel()
		for flowed := int64(-1); flowed < s.flowed.Load(); {
			flowed = s.flowed.Load()
			select {
			case <-ctx.Done():
				return
			case <-time.After(lingerTime):
			}
		}
	}()
}

// holdForStream keeps an instance until release is called. The call that has carried the stream is
// still an operation of an object, so its work has no gap.
func (in *instance) holdForStream() (release func()) {
	if r := in.request; r != nil {
		r.lingers.Store(true) // the stream may come from its own body: see request.keepUpload
		return r.hold()
	}

	listen := func(begins bool) { // or the host would drop the activation after a minute
		in.mu.Lock()
		defer in.mu.Unlock()
		in.loop.Listen(begins)
	}
	listen(true)
	w := in.beginWork(streamWork)
	return func() {
		w.end()
		listen(false)
	}
}
