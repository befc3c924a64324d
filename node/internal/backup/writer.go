package backup

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/store/backup"
	"github.com/ringfence/ringfence/store/backup/bucket"
	"github.com/ringfence/ringfence/store/shard"
)

const (
	// retryEvery is the longest time between rounds while no new moment can be restored.
	retryEvery = 2 * time.Second
	warnEvery  = time.Minute
	baseCopies = 4 // bases that are stored at once
)

// writer takes moments and stores them, for one tenure of the system shard.
type writer struct {
	*Cluster
	service *Service
	lease   shard.Lease
	log     *slog.Logger

	wishes chan wish
	due    chan struct{} // a base may be due
	based  chan struct{} // a base is done
	ended  chan struct{}
	wg     sync.WaitGroup
	survey atomic.Pointer[survey] // of the last look
	warned atomic.Int64           // when, in seconds since 1970

	heard       sync.Map      // NodeID → facts
	remembering chan struct{} // the lock of remember
	troubled    chan struct{} // an error has occurred since the last tidy
	sawFiles    atomic.Bool
	encrypted   atomic.Pointer[bool] // see memory.Encrypted
	staleClaim  atomic.Bool          // see backup.Claim
	fullWishes  atomic.Int32         // requests for a full backup that wait now

	choiceWishes chan chan struct{} // each is closed when watchChoice has looked

	// Only the goroutine of run changes these.
	files   *backup.Writer
	lastURL string        // see memory.findEnded; only for remind
	hold    time.Duration // see nextHold
	fulls   []string      // the IDs of the last full backups that were begun
	tries   uint64
	taken   time.Time // the last time at which the cluster was as the newest moment has it
	early   []wish    // that need a new moment
	waiting []wish    // that the newest moment fulfils, once it can be restored
}

func newWriter(b *Service, c *Cluster, l shard.Lease) *writer {
	return &writer{Cluster: c, service: b, lease: l, log: b.cfg.Logger, wishes: make(chan wish),
		due: make(chan struct{}, baseCopies), based: make(chan struct{}, 1),
		ended: make(chan struct{}), remembering: make(chan struct{}, 1),
		troubled: make(chan struct{}, 1), choiceWishes: make(chan chan struct{})}
}

func (w *writer) run(ctx context.Context) {
	defer close(w.ended)
	defer w.wg.Wait()
	if !w.open(ctx) {
		return
	}
	for range baseCopies {
		w.wg.Go(func() { w.storeBases(ctx) })
	}
	w.wg.Go(func() { w.keepTidy(ctx) })
	w.wg.Go(func() { w.watchChoice(ctx) })
	w.wg.Go(func() { w.confirmClaim(ctx) })
	for ctx.Err() == nil {
		began, every := time.Now(), w.service.cfg.Every
		pause, ok := w.round(ctx)
		if !ok {
			every, pause = min(every, retryEvery), max(pause, askAgain)
		} else if w.hold > w.Groups.HoldLimit() {
			every = max(every, 10*w.hold) // long holds stay a small part of the time
		}
		if sleep.For(ctx, pause) == nil {
			w.rest(ctx, began.Add(every))
		}
	}
}

// openFiles finds the end of the backup. Without the landmark, it would continue an older backup
// that lies below a missing mount, and then store that one's landmark.
func (w *writer) openFiles(ctx context.Context) (*backup.Writer, error) {
	if err := w.recallEncryption(ctx); err != nil {
		return nil, err
	}
	m, err := w.recall()
	if err != nil {
		return nil, err
	}

	cfg := &w.service.cfg
	return backup.NewWriter(ctx, backup.WriterConfig{Bucket: cfg.Bucket,
		Settings: w.Settings, Token: w.lease.Token(), Boot: cfg.Boot, Source: w,
		HadFiles: w.hadFiles, Landmark: m.Landmarks[cfg.Bucket.String()], Pruned: w.logPruned,
		Failed: w.failed, Gap: w.gap, Origin: w.findOrigin, Every: cfg.Every})
}

// checkBeginning refuses a backup that would leak the data, or land on the wrong disk.
func (w *writer) checkBeginning(ctx context.Context, files *backup.Writer) error {
	cfg := &w.service.cfg
	if files.State().File == "" && bucket.IsDirectory(cfg.Bucket) {
		if at := bucket.FindLostMount(cfg.Bucket.String()); at != "" {
			return fmt.Errorf("cannot write to %v: %s is %w; mount it, or remove it from /etc/fstab",
				cfg.Bucket, at, errNotMounted)
		}
	}
	if cfg.Plain {
		return nil
	}
	return files.CheckSource(ctx, *w.findOrigin())
}

var errNotMounted = errors.New("not mounted")

// open reads the bucket, and reports whether it could before ctx ended.
func (w *writer) open(ctx context.Context) bool {
	for {
		w.survey.Store(w.look(ctx))
		files, err := w.openFiles(ctx)
		if err == nil {
			err = w.checkBeginning(ctx, files)
		}
		if err == nil {
			err = w.checkClaim(ctx, files)
		}
		if ctx.Err() != nil {
			return false
		}
		if err == nil {
			w.files = files
			w.reportKey()
			w.sawFiles.Store(files.State().File != "")
			break
		}
		pause := retryEvery
		w.failed(err)
		if errors.Is(err, backup.ErrTaken) {
			pause = time.Minute
		} else if errors.Is(err, backup.ErrKey) {
			w.service.update(func(st *ops.BackupStatus) { st.Locked = err.Error() })
		}
		sleep.For(ctx, pause)
	}
	w.service.update(func(st *ops.BackupStatus) { st.Stuck, st.Foreign, st.Gone = "", "", "" })
	if st := w.files.State(); st.Lacking == 0 && w.service.Status().Newest == "" {
		w.service.restorable(st.Bookmark, time.Now().Add(-max(time.Since(st.Moment.Time), 0)))
	}
	if w.files.State().File == "" {
		w.wg.Go(func() { w.warnOfOthers(ctx) })
	}
	w.log.Info("this node writes the backup", "url", w.service.cfg.Bucket.String(), "token",
		w.lease.Token())
	return true
}

// round takes a moment if it can, and copies the logs. ok says that the moment can be restored. No
// round may begin during pause.
func (w *writer) round(ctx context.Context) (pause time.Duration, ok bool) {
	s := w.look(ctx)
	w.survey.Store(s)
	if err := w.updateKey(); err != nil {
		w.stuck(err.Error())
		if errors.Is(err, errWasEncrypted) {
			w.service.update(func(st *ops.BackupStatus) { st.Locked = err.Error() })
			w.warn(err)
		}
		return 0, false
	}
	w.beginFulls()
	c := w.take(ctx, s)
	r := backup.Round{Positions: map[ring.ShardID]shard.Position{}, IsMoment: c.void == nil,
		Time: c.taken.Add(s.ahead), Force: c.void == nil && len(w.early) > 0}
	for i, p := range c.at {
		if p.Index != 0 {
			r.Positions[ring.ShardID(i)] = p
		}
	}
	reached, err := w.files.Append(ctx, r)
	if err == nil {
		w.service.update(func(st *ops.BackupStatus) { st.Gone = "" })
		w.reportKey()
		// No restore point is announced before later writers know that there are files.
		if err := w.updateMemory(ctx); err != nil {
			w.stuck(err.Error())
			return 0, false
		}
	}
	switch {
	case ctx.Err() != nil:
		return 0, false
	case errors.Is(err, backup.ErrGone):
		w.failed(err)
		return retryEvery, false
	case err != nil:
		w.failed(err)
		return time.Minute, false
	case c.void != nil:
		w.stuck(c.void.Error())
	case reached:
		w.taken, w.waiting, w.early = c.taken, append(w.waiting, w.early...), nil
	}
	for range baseCopies {
		signal(w.due)
	}
	if reached {
		ok = w.publish(ctx)
	}
	w.tell(ctx) // so that no member's age lags by a round
	return c.pause, ok
}

// publish announces the newest moment, and reports whether it can be restored.
func (w *writer) publish(ctx context.Context) bool {
	st := w.files.State()
	if st.Lacking > 0 {
		w.stuck(fmt.Sprintf("%d of %d shards have no base snapshot yet",
			st.Lacking, w.Settings.Shards))
		return false
	}
	// The file is stored. If the lease still holds, every later writer finds it. Else it may be a
	// leftover, which is deleted after a day.
	if w.lease.Check(ctx) != nil {
		return false
	}
	name := st.Bookmark
	w.service.restorable(name, w.taken)
	w.stuck("")
	w.waiting = slices.DeleteFunc(w.waiting, func(x wish) bool {
		if x.full != "" && st.Stale > 0 {
			w.stuck(fmt.Sprintf("%d of %d shards have no new base snapshot yet; copying continues",
				st.Stale, w.Settings.Shards))
			return false
		}
		x.name <- name
		return true
	})
	return len(w.waiting) == 0
}

// rest waits until the next round is due, or somebody wishes for a moment.
func (w *writer) rest(ctx context.Context, end time.Time) {
	isGone := func(x wish) bool {
		select {
		case <-x.gone:
			return true
		default:
			return false
		}
	}
	w.early, w.waiting = slices.DeleteFunc(w.early, isGone), slices.DeleteFunc(w.waiting, isGone)
	for {
		var timeout <-chan time.Time
		select {
		case x := <-w.wishes: // all that wait share one round
			w.early = append(w.early, x)
			continue
		default:
			if len(w.early) > 0 {
				return
			}
			timeout = time.After(time.Until(end))
		}
		select {
		case x := <-w.wishes:
			w.early = append(w.early, x)
		case <-w.based:
			if !w.taken.IsZero() && w.files.State().Lacking == 0 && w.publish(ctx) {
				w.tell(ctx)
			}
		case <-timeout:
			return
		case <-ctx.Done():
			return
		}
	}
}

func (w *writer) storeBases(ctx context.Context) {
	for {
		select {
		case <-w.due:
		case <-ctx.Done():
			return
		}
		for due := w.files.Due(); len(due) > 0 && ctx.Err() == nil; due = w.files.Due() {
			if err := w.files.StoreBase(ctx, due[0]); err != nil && ctx.Err() == nil {
				w.failed(err)
			}
			signal(w.based)
		}
	}
}

func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

func (w *writer) stuck(why string) {
	w.service.update(func(st *ops.BackupStatus) { st.Stuck = why })
}

// failed counts an error.
func (w *writer) failed(err error) {
	w.service.update(func(st *ops.BackupStatus) {
		st.Errors, st.Stuck = st.Errors+1, err.Error()
		if errors.Is(err, backup.ErrTaken) {
			st.Foreign = err.Error()
		} else if errors.Is(err, backup.ErrGone) || errors.Is(err, errNotMounted) {
			st.Gone = err.Error()
		}
	})
	signal(w.troubled)
	w.warn(err)
}

// warn logs few errors, because a bucket that is down would fill the log.
func (w *writer) warn(err error) {
	now, last := time.Now().Unix(), w.warned.Load()
	if (time.Duration(now-last)*time.Second).Abs() >= warnEvery &&
		w.warned.CompareAndSwap(last, now) {
		w.log.Warn("the backup has met an error", "effect", "it tries again", "error", err)
	}
}

func (w *writer) gap(s ring.ShardID, why error) {
	w.service.update(func(st *ops.BackupStatus) { st.Gaps++ })
	w.log.Warn("the backup has a gap", "shard", s, "cause", why,
		"effect", "earlier restore points remain; later ones are usable once the shard has a new "+
			"base snapshot")
}
