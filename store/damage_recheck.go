package store

import (
	"context"
	"slices"
	"time"

	"github.com/ringfence/ringfence/ring/util/sleep"
)

const (
	// recheckPause is the time between two reads of a suspect file.
	recheckPause = 3 * time.Second
	// restFactor is how many times as long as work on damaged files has taken it then rests. A node
	// without a cure repeats such work for days.
	restFactor = 10
)

// recheck reads the suspects again until ctx ends. So each is either forgotten or becomes lasting.
func (e *Engine) recheck(ctx context.Context) {
	started := time.Now()
	for pause := recheckPause; e.awaitSuspects(ctx) && sleep.For(ctx, pause) == nil; {
		began := time.Now()
		e.RecheckDamage(ctx)

		// Damage that no checksum shows may end each process. Forgotten at each start, it would
		// never be lasting. And while one file fails, reading all of them adds nothing.
		all := e.suspects()
		if len(all) == 1 && all[0].Part == partUnknown && time.Since(started) >= lastingDamage {
			e.recheckOne(ctx, all[0])
		}

		pause = recheckPause
		if e.IsDamageLasting() {
			pause = min(max(pause, restFactor*time.Since(began)), time.Minute)
		}
	}
}

// RecheckDamage reads the files once whose reads have failed, and forgets the damage that has gone.
// Scrub does so by itself.
func (e *Engine) RecheckDamage(ctx context.Context) {
	for _, s := range e.suspects() {
		if s.Part != partUnknown && s.Part != partWrites {
			e.recheckOne(ctx, s)
		}
	}
}

func (e *Engine) recheckOne(ctx context.Context, s suspect) {
	if err := e.checkPart(ctx, s.Part); err != nil {
		e.NoteDamage(err)
		return
	}
	e.forget(s)
}

// awaitSuspects returns true once there are any, and false when ctx ends.
func (e *Engine) awaitSuspects(ctx context.Context) bool {
	for e.KnownDamage() == "" {
		select {
		case <-e.damage.news:
		case <-ctx.Done():
			return false
		}
	}
	return true
}

// checkPart reads a suspect. A file that the database no longer uses counts as intact.
func (e *Engine) checkPart(ctx context.Context, part string) error {
	files, err := e.listDataFiles()
	if err != nil {
		return err
	}
	if part != partUnknown {
		files = slices.DeleteFunc(files, func(f dataFile) bool {
			return e.fs.PathBase(f.path) != part
		})
	}

	pace := newPacer(ctx, mostScrubRate)
	for _, f := range files {
		if err := e.checkLiveFile(ctx, f, pace); err != nil {
			return err
		}
	}
	if isDataFile(part) {
		return nil
	}
	return e.checkLiveManifest(ctx)
}
