package bucket

import (
	"context"
	"errors"
	"time"
)

// ErrNotFound means that there is no file of that name.
var ErrNotFound = errors.New("the file does not exist")

// Bucket holds files. Names are relative to its URL, and their parts are separated by slashes. All
// methods are safe for concurrent use, and return when ctx ends, also if the storage hangs.
type Bucket interface {
	// Put stores a file durably, as a whole or not at all. After an error the file may still
	// appear, so the caller must never store other bytes under the same name.
	Put(ctx context.Context, name string, data []byte) error
	// Get returns length bytes from offset on, or fewer if the file ends before.
	Get(ctx context.Context, name string, offset, length int64) ([]byte, error)
	// List returns the entries of one directory, sorted by name. The top is "". A directory that
	// does not exist is empty.
	List(ctx context.Context, dir string) ([]Entry, error)
	// Delete removes a file. It is no error if there is none.
	Delete(ctx context.Context, name string) error
	// String returns the URL in one form for all ways to write it. It has no secret.
	String() string
}

// Entry is a file or a directory. A directory may be empty, and has neither size nor time.
type Entry struct {
	Name     string // without the directory, and without a slash
	Dir      bool
	Size     int64
	Modified time.Time // by the bucket's clock
}
