package r2

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/stores"
)

// NewClass returns the class of buckets.
func NewClass(clock stores.ClockCheck) actor.Class {
	return actor.Define(binding.ClassR2, func(_ context.Context, s *actor.State) (*bucket, error) {
		ledger := stores.NewLedger(s.Storage())
		return &bucket{state: s, storage: s.Storage(), ledger: ledger, clock: clock}, nil
	}, actor.Internal(), actor.IdleTimeout(idleTime))
}

// The prefixes of a bucket's storage keys.
const (
	bodyPrefix   = "body/"
	duePrefix    = "due/"
	filePrefix   = "file/"
	notePrefix   = "note/"
	partPrefix   = "part/"
	uploadPrefix = "upload/"
)

// A bucket's methods make all their checks before their first write: an error undoes nothing.
type bucket struct {
	state   *actor.State
	storage *actor.Storage
	ledger  *stores.Ledger
	clock   stores.ClockCheck
	sweepAt int64 // when this activation has scheduled Sweep for; 0 if it has not
	unread  unreadBlobs
}

type none = struct{}

const idBytes = 16

func newID() string {
	var id [idBytes]byte
	rand.Read(id[:])
	return hex.EncodeToString(id[:])
}

// Head returns a file's description, or nil. Its Key may be another form of key: see FindFile.
func (b *bucket) Head(ctx context.Context, key string) (*File, error) {
	if err := checkKey(key); err != nil {
		return nil, err
	}
	return b.findFile(ctx, key)
}

type getRequest struct {
	Key    string    `json:"key"`
	OnlyIf condition `json:"onlyIf"`
}

// Found is a file that can be read.
type Found struct {
	File  File   `json:"file"`
	Body  []byte `json:"body,omitempty"`  // unless the file has blobs
	Unmet bool   `json:"unmet,omitempty"` // the condition does not hold
}

// Get returns a file, or nil.
func (b *bucket) Get(ctx context.Context, q getRequest) (*Found, error) {
	f, err := b.Head(ctx, q.Key)
	if f == nil || err != nil {
		return nil, err
	}
	found := &Found{File: *f, Unmet: !q.OnlyIf.allowsFile(f)}
	if found.Unmet {
		return found, nil
	}
	b.unread.remove(f.Blobs)
	if len(f.Blobs) == 0 {
		_, err = b.storage.Get(ctx, bodyPrefix+f.Key, &found.Body)
	}
	return found, err
}

type putRequest struct {
	File   File      `json:"file"` // the bucket sets Version, Size and Uploaded
	Body   []byte    `json:"body"`
	OnlyIf condition `json:"onlyIf"`
	// IsCopy leaves the other forms of the key alone. The bucket that is copied may have several.
	IsCopy bool `json:"copy,omitempty"`
}

// Put commits a file, whose blobs must be written. It returns nil if the condition does not hold.
func (b *bucket) Put(ctx context.Context, w stores.Write[putRequest]) (*File, error) {
	w.Arg.File.Uploaded = time.Now().UnixMilli()
	return stores.Apply(ctx, b.ledger, w, b.put)
}

// Restore is Put for a file that keeps its Uploaded. It is a method of its own, so that an earlier
// version refuses it.
func (b *bucket) Restore(ctx context.Context, w stores.Write[putRequest]) (*File, error) {
	return stores.Apply(ctx, b.ledger, w, b.put)
}

func (b *bucket) put(ctx context.Context, q putRequest) (*File, error) {
	f := &q.File
	if len(q.Body) > maxInline || len(q.Body) > 0 && len(f.Blobs) > 0 {
		return nil, errInternal
	}
	f.Size = int64(len(q.Body)) + sumSizes(f.Blobs)
	if err := f.checkLimits(); err != nil {
		return nil, err
	}
	old, err := b.Head(ctx, f.Key)
	if err != nil {
		return nil, err
	}
	if old != nil && old.Key != f.Key && q.IsCopy {
		old = nil
	}
	if err := b.takeNotes(ctx, f.Blobs); err != nil {
		return nil, err
	}
	if !q.OnlyIf.allowsFile(old) {
		return nil, b.retireBlobs(ctx, f.Blobs)
	}
	return f, b.replaceFile(ctx, old, f, q.Body)
}

// replaceFile stores f as a new version. old may be nil.
func (b *bucket) replaceFile(ctx context.Context, old, f *File, body []byte) error {
	if err := b.removeFile(ctx, old); err != nil {
		return err
	}
	f.Version = newID()
	records := map[string]any{filePrefix + f.Key: f}
	if len(body) > 0 {
		records[bodyPrefix+f.Key] = body
	}
	if record := spellingRecord(f.Key); record != "" {
		records[record] = f.Key
	}
	return b.storage.PutMany(ctx, records)
}

func (b *bucket) removeFile(ctx context.Context, f *File) error {
	if f == nil {
		return nil
	}
	records := []string{filePrefix + f.Key, bodyPrefix + f.Key}
	if record := spellingRecord(f.Key); record != "" {
		records = append(records, record)
	}
	if _, err := b.storage.Delete(ctx, records...); err != nil {
		return err
	}
	return b.retireBlobs(ctx, f.Blobs)
}

// Delete removes files. Absent ones are no error.
func (b *bucket) Delete(ctx context.Context, w stores.Write[[]string]) (none, error) {
	return stores.Apply(ctx, b.ledger, w, b.delete)
}

func (b *bucket) delete(ctx context.Context, keys []string) (none, error) {
	if len(keys) > maxDelete {
		return none{}, errDeleteSize
	}
	// A bad key or a full batch must leave all files in place.
	err := b.storage.Transaction(ctx, func(ctx context.Context, _ *actor.Tx) error {
		for _, key := range keys {
			f, err := b.Head(ctx, key)
			if err != nil {
				return err
			}
			if err := b.removeFile(ctx, f); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		b.sweepAt = 0 // the schedule was rolled back too
	}
	return none{}, err
}
