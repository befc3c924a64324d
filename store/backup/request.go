package backup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/store/backup/bucket"
	"github.com/ringfence/ringfence/store/backup/internal/transfer"
)

const (
	// quietTime is how long an attempt may move no byte. It has no deadline: many requests share
	// the line, so on a slow one all would miss theirs, again and again.
	quietTime = 20 * time.Second
	// retryTime is how long a request is repeated after its first temporary error.
	retryTime = 5 * time.Minute
)

// Retry describes a request that has failed, and will be repeated.
type Retry struct {
	Err  error
	Left time.Duration // until the request is given up
}

type (
	reportKey    struct{}
	noRetriesKey struct{}
)

// WithRetryReport has report called before each repetition of a request, from any goroutine.
func WithRetryReport(ctx context.Context, report func(Retry)) context.Context {
	return context.WithValue(ctx, reportKey{}, report)
}

// WithoutRetries makes requests return temporary errors at once. It is for callers that report
// trouble, and then try again themselves.
func WithoutRetries(ctx context.Context) context.Context {
	return context.WithValue(ctx, noRetriesKey{}, true)
}

type bucketError struct{ error }

func (e bucketError) Unwrap() error { return e.error }

// IsBucketError reports whether a request has failed. That says nothing about the backup's files.
func IsBucketError(err error) bool {
	_, ok := errors.AsType[bucketError](err)
	return ok
}

// repeatRequest calls attempt until it succeeds, or its error is not one that passes.
func repeatRequest(ctx context.Context, attempt func() error) error {
	var end time.Time
	for pause := minPause; ; pause = min(2*pause, maxPause) {
		err := attempt()
		switch {
		case err == nil:
			return nil
		case !transfer.IsTemporary(err) || ctx.Err() != nil || ctx.Value(noRetriesKey{}) != nil:
			return bucketError{err}
		case end.IsZero():
			end = time.Now().Add(retryTime)
		case time.Now().After(end):
			return bucketError{fmt.Errorf("%w (tried for %v)", err, retryTime)}
		}
		if report, ok := ctx.Value(reportKey{}).(func(Retry)); ok {
			report(Retry{err, time.Until(end)})
		}
		// Requests that a busy server has refused together should not come back together.
		if sleep.For(ctx, pause/2+rand.N(pause/2)) != nil {
			return bucketError{fmt.Errorf("%w: %w", context.Cause(ctx), err)}
		}
	}
}

// attemptRequest runs a request once, and ends it when it has moved no byte for the time quiet.
func (f files) attemptRequest(ctx context.Context, quiet time.Duration,
	do func(context.Context) error) error {
	ctx, stop := transfer.Watch(ctx, quiet)
	defer stop()
	err := do(ctx)
	if err == nil || !transfer.HasStalled(ctx) {
		return err
	}
	stalled := fmt.Errorf("%v has not answered in %v: %w; check the bucket and the network",
		f.bucket, quiet, transfer.ErrStalled)
	if transfer.IsTemporary(err) {
		return transfer.MarkTemporary(stalled)
	}
	return stalled
}

func (f files) runRequest(ctx context.Context, do func(context.Context) error) error {
	return repeatRequest(ctx, func() error { return f.attemptRequest(ctx, quietTime, do) })
}

func (f files) list(ctx context.Context, dir string) (all []bucket.Entry, err error) {
	err = f.runRequest(ctx, func(ctx context.Context) error {
		all, err = f.bucket.List(ctx, dir)
		return err
	})
	return all, err
}

// checkPresent fails if all files of the cluster are gone, as they are when a mount goes away. What
// a reader has missed meanwhile is then no damage.
func (f files) checkPresent(ctx context.Context) error {
	if all, err := f.list(ctx, f.cluster.String()); err != nil || len(all) > 0 {
		return nil // an error is no reason to doubt what was read
	}
	return bucketError{fmt.Errorf("all files of cluster %v have vanished from %v; check its mount",
		f.cluster, f.bucket)}
}

func (f files) delete(ctx context.Context, path string) error {
	return f.runRequest(ctx, func(ctx context.Context) error { return f.bucket.Delete(ctx, path) })
}

func (f files) get(ctx context.Context, path string, offset, length int64) (b []byte, err error) {
	err = f.runRequest(ctx, func(ctx context.Context) error {
		b, err = f.bucket.Get(ctx, path, offset, length)
		return err
	})
	if errors.Is(err, bucket.ErrNotFound) {
		return nil, &fileError{path, errMissing}
	}
	return b, err
}

func (f files) put(ctx context.Context, path string, data []byte) error {
	u := upload{files: f, path: path, data: data}
	return repeatRequest(ctx, func() error { return u.tryPut(ctx) })
}

// upload is the attempts to store one file.
type upload struct {
	files
	path   string
	data   []byte
	stalls int
}

// quietLimit is longer than quietTime. A proxy or the page cache may take the whole file at once,
// and pass it on unseen. That gets 4 s a MiB, and twice as much after each stall, down to 4 KiB/s:
// with a fixed limit, a file would never get through a line that is slower.
func (u *upload) quietLimit() time.Duration {
	unseen := 4 * time.Second * time.Duration(len(u.data)) >> 20
	return quietTime + (unseen << min(u.stalls, 6)).Round(time.Second)
}

func (u *upload) tryPut(ctx context.Context) error {
	err := u.attemptRequest(ctx, u.quietLimit(), func(ctx context.Context) error {
		return u.bucket.Put(ctx, u.path, u.data)
	})
	if errors.Is(err, transfer.ErrStalled) {
		u.stalls++
		return err
	}
	if err == nil || transfer.IsTemporary(err) {
		return err
	}
	// A refused file is stored if it is there with the same bytes: the answer to an earlier attempt
	// was lost, and a write-once bucket refuses all later ones. The name alone proves nothing, and
	// trusting it would acknowledge a restore point that the bucket does not have.
	there, readErr := u.get(ctx, u.path, 0, int64(len(u.data))+1)
	if readErr == nil && bytes.Equal(there, u.data) {
		return nil
	}
	return err
}
