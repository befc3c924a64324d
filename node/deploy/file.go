package deploy

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/access"
)

// MaxFile is the size of the largest file, such as a bundle.
const MaxFile = 32 << 20

// The keys of a file's object. Its own key is its SHA-256 in hexadecimal.
const (
	keyHold    = "hold"  // a hold
	prefixPart = "part/" // and two digits: partBytes of the content, or its rest
	keySize    = "size"  // only once all parts are there, and have the hash
	partBytes  = 1 << 20
)

// A file stays for holdTime after a deployment has asked for it. Then it looks whether a version
// needs it, and again after as long as it has existed, but at least once a day.
const (
	holdTime = 10 * time.Minute
	lookMost = 24 * time.Hour
)

type hold struct {
	Since time.Time `json:"since"`
	Until time.Time `json:"until"`
}

func hashOf(content []byte) string {
	sum := sha256.Sum256(content)
	return hex.EncodeToString(sum[:])
}

func fileID(hash string) (actor.ID, error) {
	if len(hash) != 2*sha256.Size || strings.Trim(hash, "0123456789abcdef") != "" {
		return actor.ID{}, fmt.Errorf("%.80q is not a SHA-256 hash", hash)
	}
	return actor.ID{Class: access.ClassFile, Key: hash}, nil
}

func partKey(n int) string { return fmt.Sprintf("%s%02d", prefixPart, n) }

// partsOf returns the number of a file's parts. An empty file has one.
func partsOf(size int) int { return max(1, (size+partBytes-1)/partBytes) }

// fileObject has no method that can be called: see Service.visit.
type fileObject struct {
	hash    string
	storage *actor.Storage
	needed  func(ctx context.Context, hash string) (bool, error)
}

// put stores a part, and reports whether the file is complete. Parts come in order. A complete file
// never changes.
func (o *fileObject) put(ctx context.Context, q *request) (complete bool, err error) {
	if complete, err = o.storage.Get(ctx, keySize, new(int)); err != nil {
		return false, err
	}
	switch {
	case complete:
		return true, o.hold(ctx, q.Long)
	case q.Part == askOnly:
		return false, nil
	case q.Size < 0 || q.Size > MaxFile || q.Part < 0 || q.Part >= partsOf(q.Size) ||
		len(q.Data) != min(partBytes, q.Size-q.Part*partBytes):
		return false, fmt.Errorf("part %d with %d bytes does not fit a file of %d; a file has at "+
			"most %d MiB", q.Part, len(q.Data), q.Size, MaxFile>>20)
	}
	if err := o.hold(ctx, q.Long); err != nil {
		return false, err
	}
	if err := o.storage.Put(ctx, partKey(q.Part), q.Data); err != nil ||
		q.Part < partsOf(q.Size)-1 {
		return false, err
	}
	sum, size := sha256.New(), 0
	for n := range partsOf(q.Size) {
		var part []byte
		if _, err := o.storage.Get(ctx, partKey(n), &part); err != nil {
			return false, err
		}
		sum.Write(part)
		size += len(part)
	}
	if size != q.Size || hex.EncodeToString(sum.Sum(nil)) != o.hash {
		return false,
			errors.Join(errors.New("the parts of the file do not have its hash; try again"),
				o.remove(ctx))
	}
	return true, o.storage.Put(ctx, keySize, q.Size)
}

// hold keeps the file for at least half of holdTime, or of longHoldTime. So most deployments write
// nothing for a file that they do not change.
func (o *fileObject) hold(ctx context.Context, long bool) error {
	now, span := time.Now(), holdTime
	if long {
		span = longHoldTime
	}
	h := hold{Since: now}
	if _, err := o.storage.Get(ctx, keyHold, &h); err != nil || h.Until.Sub(now) > span/2 {
		return err
	}
	h.Until = now.Add(span)
	return errors.Join(o.storage.Put(ctx, keyHold, h), o.storage.SetAlarm(ctx, h.Until))
}

// Alarm removes the file unless a version needs it.
//
// No version loses a file by this, whatever the clocks say. A deployment asks for all its files
// once more after it is announced. The class is not Interleaved. So an alarm ends before that, and
// the file is sent again; or it begins later, and finds the announcement in the table.
func (o *fileObject) Alarm(ctx context.Context, _ actor.AlarmInfo) error {
	h, _, err := actor.Get[hold](ctx, o.storage, keyHold)
	if err != nil {
		return err
	}
	now := time.Now()
	if now.Before(h.Until) {
		return o.storage.SetAlarm(ctx, h.Until)
	}
	switch needed, err := o.needed(ctx, o.hash); {
	case err != nil: // an alarm that keeps failing is set aside, and the file would stay
		return o.storage.SetAlarm(ctx, now.Add(holdTime))
	case needed:
		return o.storage.SetAlarm(ctx, now.Add(min(max(now.Sub(h.Since), holdTime), lookMost)))
	}
	return o.remove(ctx)
}

func (o *fileObject) remove(ctx context.Context) error {
	return errors.Join(o.storage.DeleteAll(ctx), o.storage.DeleteAlarm(ctx))
}

// file fetches a file, and checks its hash.
func (a *asker) file(ctx context.Context, hash string) ([]byte, error) {
	var content []byte
	for n, parts := 0, 1; n < parts; n++ {
		r, err := a.ask(ctx, requestFile, &request{Hash: hash, Part: n})
		if err != nil {
			return nil, fmt.Errorf("cannot read the file %.12s: %w", hash, err)
		}
		content, parts = append(content, r.Data...), partsOf(min(r.Size, MaxFile))
	}
	if hashOf(content) != hash {
		return nil, fmt.Errorf("cannot read the file %.12s: it is damaged", hash)
	}
	return content, nil
}

// putFile sends a file unless the cluster has it, and reports whether it did.
func (a *asker) putFile(ctx context.Context, hash string, content []byte,
	long bool) (sent bool, _ error) {
	for n := askOnly; n < partsOf(len(content)); n++ {
		q := request{Hash: hash, Size: len(content), Part: n, Long: long}
		if n != askOnly {
			q.Data = content[n*partBytes : min((n+1)*partBytes, len(content))]
		}
		if r, err := a.ask(ctx, requestPut, &q); err != nil || r.Complete {
			return n != askOnly, err
		}
	}
	return true, errors.New("a file is not complete after its last part; try again")
}
