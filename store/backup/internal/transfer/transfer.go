package transfer

import (
	"context"
	"errors"
	"io"
	"time"
)

// ErrStalled is the cause of a context that Watch has ended.
var ErrStalled = errors.New("no byte has moved")

type movedKey struct{}

// Watch returns a context that ends when NoteProgress has not been called for the time quiet.
func Watch(ctx context.Context, quiet time.Duration) (_ context.Context, stop func()) {
	watched, cancel := context.WithCancelCause(ctx)
	timer := time.AfterFunc(quiet, func() { cancel(ErrStalled) })
	moved := func() {
		if watched.Err() == nil {
			timer.Reset(quiet)
		}
	}
	return context.WithValue(watched, movedKey{}, moved), func() { cancel(nil); timer.Stop() }
}

// HasStalled reports whether Watch has ended ctx.
func HasStalled(ctx context.Context) bool { return context.Cause(ctx) == ErrStalled }

// NoteProgress says that the request of ctx has moved bytes.
func NoteProgress(ctx context.Context) {
	if moved, ok := ctx.Value(movedKey{}).(func()); ok {
		moved()
	}
}

// maxRead is small enough that a slow mount finishes a read long before a watch ends.
const maxRead = 128 << 10

// NewReader returns a reader that notes each read of r as progress, and ends with ctx.
func NewReader(ctx context.Context, r io.Reader) io.Reader { return reader{ctx, r} }

type reader struct {
	ctx  context.Context
	from io.Reader
}

func (r reader) Read(b []byte) (int, error) {
	if err := r.ctx.Err(); err != nil {
		return 0, err
	}
	n, err := r.from.Read(b[:min(len(b), maxRead)])
	if n > 0 {
		NoteProgress(r.ctx)
	}
	return n, err
}

type temporary struct{ error }

func (e temporary) Unwrap() error { return e.error }

// MarkTemporary says that the same request may succeed later. It returns nil for nil.
func MarkTemporary(err error) error {
	if err == nil {
		return nil
	}
	return temporary{err}
}

// IsTemporary reports whether err has that mark.
func IsTemporary(err error) bool {
	_, ok := errors.AsType[temporary](err)
	return ok
}
