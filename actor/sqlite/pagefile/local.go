package pagefile

import (
	"context"
	"io"
	"iter"
	"sync/atomic"

	"github.com/ringfence/ringfence/actor"
)

// Local is a scratch SQLite file, which a command prepares for an import.
type Local interface {
	// Run runs statements of a dump.
	Run(statements string) error
	// Finish checks the database, and gives it the form that objects use.
	Finish() (warnings []string, _ error)
	Close() error
}

// Scrubber is a Local that can leave its deleted data behind.
type Scrubber interface {
	// Scrub writes the live content of the database to an empty file. It changes the Local.
	Scrub(path string) error
}

// Opener opens or creates a Local.
type Opener func(ctx context.Context, path string) (Local, error)

var opener atomic.Pointer[Opener]

// SetOpener is the counterpart of SetReader for OpenLocal.
func SetOpener(o Opener) { opener.Store(&o) }

// OpenLocal opens or creates the file at path.
func OpenLocal(ctx context.Context, path string) (Local, error) {
	open := opener.Load()
	if open == nil {
		return nil, ErrNoReader
	}
	return (*open)(ctx, path)
}

// Split returns the stored form of a finished Local of size bytes, in the order of the keys.
func Split(r io.Reader, size int64, shortTimes bool) iter.Seq2[actor.Entry, error] {
	return func(yield func(actor.Entry, error) bool) {
		h := head{shortTimes: shortTimes, pages: uint32(size / PageSize)}
		for n := uint32(1); n <= h.pages; n++ {
			page := make([]byte, PageSize)
			if _, err := io.ReadFull(r, page); err != nil {
				yield(actor.Entry{}, err)
				return
			}
			if n == 1 {
				copy(h.count[:], page[countAt:])
				if !yield(entry(HeadKey, h.encode()), nil) {
					return
				}
			}
			if !yield(entry(pageKey(n), page), nil) {
				return
			}
		}
	}
}
