package store

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/ringfence/ringfence/ring/util/sleep"
)

// A scrub reads all files with their checksums. Without it, damage to cold data, or to any data of
// a follower, would be found when that copy is needed, which is when another one has failed.

const (
	// A scrub reads fast enough to end in half of its period, within these bytes per second.
	leastScrubRate, mostScrubRate = 2 << 20, 64 << 20

	firstScrub = 10 * time.Minute // after a start, which has enough to do
	scrubRetry = time.Minute      // after an error that says nothing about the files
	scrubSave  = time.Minute      // between two records of the progress
	scrubStep  = 256 << 10        // bytes between two pauses

	recordScrub = "scrub"
)

// scrubState is the record of the scrubs. With it, one continues after a restart.
type scrubState struct {
	Began time.Time `json:"began"`
	Ended time.Time `json:"ended"` // of the last one that has read all files
	// The files from Next up to Last have yet to be read. Later ones are newer than the scrub.
	Next uint64 `json:"next,omitempty"`
	Last uint64 `json:"last,omitempty"`
}

// planWait returns the time until the next scrub. A clock that was ahead delays it by one period.
func (s *scrubState) planWait(now time.Time, every time.Duration) time.Duration {
	if s.Last != 0 {
		return 0
	}
	return min(max(every-now.Sub(s.Began), 0), every)
}

func planScrubRate(bytes uint64, every time.Duration) float64 {
	return min(max(2*float64(bytes)/every.Seconds(), leastScrubRate), mostScrubRate)
}

// Scrubbed returns when the last scrub has ended, or the zero time.
func (e *Engine) Scrubbed() time.Time {
	if at := e.scrubbed.Load(); at != nil {
		return *at
	}
	return time.Time{}
}

// Scrub reads all files once in each period, until ctx ends. It also reads the files again whose
// reads have failed: see KnownDamage and IsDamageLasting.
func (e *Engine) Scrub(ctx context.Context, every time.Duration) {
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	wg.Go(func() { e.recheck(ctx) })
	defer wg.Wait()
	defer cancel()

	var s scrubState
	if b, _, err := e.Record(recordScrub); err != nil || json.Unmarshal(b, &s) != nil {
		s = scrubState{}
	}
	e.scrubbed.Store(new(s.Ended))

	wait := max(s.planWait(time.Now(), every), min(firstScrub, every))
	for sleep.For(ctx, wait) == nil {
		if e.KnownDamage() != "" { // the scrub continues once the damage has gone
			wait = min(scrubRetry, every)
			continue
		}

		err := e.scrub(ctx, &s, every)
		wait = max(s.planWait(time.Now(), every), min(every, time.Second))
		switch {
		case ctx.Err() != nil || errors.Is(err, ErrClosed):
			return
		case e.NoteDamage(err):
			e.log.Error("a scrub has found damage", "dir", e.dir, "error", Damage(err).Error())
			wait = min(scrubRetry, every)
		case err != nil:
			e.log.Warn("cannot scrub the data directory; retrying", "dir", e.dir, "error", err)
			wait = scrubRetry
		}
	}
}

// scrub begins or continues one scrub, and returns when it has ended.
func (e *Engine) scrub(ctx context.Context, s *scrubState, every time.Duration) error {
	files, err := e.listDataFiles()
	if err != nil {
		return err
	}
	var bytes uint64
	for _, f := range files {
		bytes += f.size
	}
	if s.Last == 0 {
		s.Began, s.Next = time.Now(), 0
		if len(files) > 0 {
			s.Last = files[len(files)-1].number
		}
	}

	pace, saved := newPacer(ctx, planScrubRate(bytes, every)), time.Now()
	for _, f := range files {
		if f.number < s.Next || f.number > s.Last {
			continue
		}
		if err := e.checkLiveFile(ctx, f, pace); err != nil {
			return err
		}
		s.Next = f.number + 1
		if time.Since(saved) >= scrubSave {
			saved = time.Now()
			if err := e.saveScrub(s); err != nil {
				return err
			}
		}
	}
	if err := e.scrubSmallFiles(ctx); err != nil {
		return err
	}

	s.Ended, s.Next, s.Last = time.Now(), 0, 0
	e.scrubbed.Store(new(s.Ended))
	return e.saveScrub(s)
}

func (e *Engine) saveScrub(s *scrubState) error {
	b, err := json.Marshal(s)
	if err != nil {
		return err
	}
	return e.PutRecord(recordScrub, b)
}

// newPacer returns a function that waits so that reads keep to a rate. A slow disk saves nothing
// up.
func newPacer(ctx context.Context, rate float64) func(bytes int) error {
	owed, since := 0, time.Now()
	return func(bytes int) error {
		owed += bytes
		if owed < scrubStep {
			return ctx.Err()
		}

		err := sleep.For(ctx, time.Duration(float64(owed)/rate*float64(time.Second))-time.Since(since))
		owed, since = 0, time.Now()
		return err
	}
}

// checkLiveFile is checkFile for a file that a compaction may have replaced since it was listed.
func (e *Engine) checkLiveFile(ctx context.Context, f dataFile, pace func(int) error) error {
	err := e.checkFile(f, pace)
	if err == nil || ctx.Err() != nil {
		return ctx.Err()
	}

	files, errList := e.listDataFiles()
	if errList != nil || !slices.Contains(files, f) {
		return errList
	}
	return e.judgeRead(f.path, err)
}

// judgeRead returns the error of a read as damage, unless it says nothing about the file.
func (e *Engine) judgeRead(path string, err error) error {
	r := &readError{path, err}
	if isPassing(err) {
		return r
	}
	return e.Damaged(r)
}

// noteRead is judgeRead, and remembers the damage.
func (e *Engine) noteRead(path string, err error) error {
	err = e.judgeRead(path, err)
	e.NoteDamage(err)
	return err
}

// checkLiveManifest is checkManifest for an open database.
func (e *Engine) checkLiveManifest(ctx context.Context) error {
	// No write of the MANIFEST lasts through three looks at it.
	err := e.checkManifest()
	for try := 0; err != nil && try < 2; try++ {
		if err := sleep.For(ctx, time.Second); err != nil {
			return err
		}
		err = e.checkManifest()
	}
	if err != nil {
		return e.judgeRead(partManifest, err)
	}
	return nil
}

// scrubSmallFiles covers the files that only a start reads. The watermark and the write-ahead logs
// need no scrub: they are replaced within minutes of any write.
func (e *Engine) scrubSmallFiles(ctx context.Context) error {
	if err := e.checkLiveManifest(ctx); err != nil {
		return err
	}

	e.isMemberStale.Store(true)
	e.admin.Lock()
	defer e.admin.Unlock()
	want := formatFile(e.Identity().Node, e.format())
	if b, _ := e.readFile(fileFormat); e.stage != "" || slices.Equal(b, want) {
		return nil
	}
	return e.replaceFile(fileFormat, want)
}

// CheckFiles reads all tables and blob files as fast as it can, and returns the first damage.
func (e *Engine) CheckFiles(ctx context.Context) error {
	files, err := e.listDataFiles()
	for i := 0; i < len(files) && err == nil; i++ {
		err = e.checkLiveFile(ctx, files[i], func(int) error { return ctx.Err() })
	}
	return err
}
