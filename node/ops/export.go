package ops

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/transport"
)

// ExportOptions says what Export reads, and how.
type ExportOptions struct {
	Class      string // empty: all
	Key        string // empty: all of the class
	FromCopies bool   // a shard without an owner is read from any copy
	Secrets    bool   // see ExportRequest
	Dir        string // for a temporary file; empty: the system's

	Progress func(ExportProgress) // may be nil
}

// ExportProgress says how far an export has come.
type ExportProgress struct {
	Shard, Shards int   // the one that is being read, from 1, and their number
	Bytes         int64 // received so far
	Copied        int   // shards of which a copy was read
	NoCode        bool  // see Export.NoCode
}

// Missing is the error for an object or a shard that an export lacks.
type Missing struct {
	Object string // empty: the rest of the shard
	Shard  int
	Err    error
}

// What names the object or the shard.
func (m *Missing) What() string {
	if m.Object != "" {
		return "object " + m.Object
	}
	return fmt.Sprint("shard ", m.Shard)
}

func (m *Missing) Error() string { return fmt.Sprintf("cannot export %s: %v", m.What(), m.Err) }
func (m *Missing) Unwrap() error { return m.Err }

var errUnowned = errors.New("it has no owner")

// Export returns the lines of an export. Each object is as it was at one moment, and has all its
// lines or none. The export goes on after a *Missing, and ends with any other error.
//
// An R2 bucket is followed by its blobs, and the table of deployments by their code. A blob that a
// file needs and the export lacks is a *Missing.
func (c *Client) Export(ctx context.Context, o ExportOptions) iter.Seq2[Line, error] {
	return func(yield func(Line, error) bool) {
		x := exporter{c: c, o: o, yield: yield, held: spool{dir: o.Dir},
			lost: map[int]bool{}, copied: map[int]bool{},
			dependents: dependents{needed: spool{dir: o.Dir}}}
		defer x.held.reset()
		defer x.dependents.needed.reset()
		if err := x.run(ctx); err != nil && !errors.Is(err, errStopped) {
			yield(Line{}, err)
		}
	}
}

var errStopped = errors.New("the reader has stopped")

type exporter struct {
	c     *Client
	o     ExportOptions
	yield func(Line, error) bool

	ring     *ring.Ring
	progress ExportProgress
	unowned  []int        // shards that had no owner when the status was last read
	lost     map[int]bool // shards that are reported as missing
	copied   map[int]bool // shards of which a copy was read
	held     spool        // lines since the last whole chunk

	dependents dependents
	late       bool // only dependents are left to read
}

func (x *exporter) give(l Line, err error) error {
	if !x.yield(l, err) {
		return errStopped
	}
	return nil
}

func (x *exporter) run(ctx context.Context) (err error) {
	if x.ring, err = x.c.Ring(ctx); err != nil {
		return err
	}
	if class, key := x.o.Class, x.o.Key; key == "" {
		err = x.readClass(ctx, class)
	} else {
		x.progress.Shard, x.progress.Shards = 1, 1
		s := int(x.ring.ShardOf(class, key))
		err = x.read(ctx, ExportRequest{Shard: s, Class: class, Key: key}, false)
	}
	if err != nil {
		return err
	}
	return x.readDependents(ctx)
}

// readClass reads a class from all shards. An empty name means all classes.
func (x *exporter) readClass(ctx context.Context, class string) error {
	x.progress.Shards = x.ring.Shards()
	for s := range x.progress.Shards {
		x.progress.Shard = s + 1
		err := x.read(ctx, ExportRequest{Shard: s, Class: class}, s+1 < x.progress.Shards)
		if err != nil {
			return err
		}
	}
	return nil
}

// read exports what q asks for, or reports its shard as missing, once. more says that other shards
// follow.
func (x *exporter) read(ctx context.Context, q ExportRequest, more bool) error {
	s := q.Shard
	if x.lost[s] {
		return nil
	}
	copies, unowned := x.progress.Copied, slices.Contains(x.unowned, s) || x.copied[s]
	err := errUnowned
	if !unowned || x.o.FromCopies {
		q.Copy = x.o.FromCopies
		q.Unowned = unowned
		q.Secrets = x.o.Secrets
		err = x.shard(ctx, q)
	}
	if err != nil && !errors.Is(err, errUnowned) && (!answered(err) || ctx.Err() != nil ||
		transport.CodeOf(err) == transport.CodeForbidden) {
		return err // the next shard would fail in the same way
	}
	// Waiting for each shard that has lost its majority would take hours.
	if !unowned && (err != nil || x.progress.Copied > copies) && more {
		if status, err := x.c.Status(ctx); err == nil {
			x.unowned = status.UnownedShards
		}
	}
	if err != nil {
		x.lost[s] = true
		return x.give(Line{}, &Missing{Shard: s, Err: err})
	}
	return nil
}

func (x *exporter) shard(ctx context.Context, q ExportRequest) error {
	defer x.held.reset()
	var failed []Failure
	for chunk, err := range x.c.ExportShard(ctx, q) {
		if err != nil {
			return err
		}
		if chunk.Restart {
			x.held.reset()
			failed = nil
		}
		failed = append(failed, chunk.Failed...)
		if chunk.Copied && !x.copied[q.Shard] {
			x.copied[q.Shard] = true
			x.progress.Copied++
		}
		for _, l := range chunk.Lines {
			x.progress.Bytes += int64(len(l.JSON)) + 1
			if err := x.held.add(l.JSON); err != nil {
				return err
			}
		}
		x.progress.NoCode = x.progress.NoCode || chunk.NoCode
		if x.o.Progress != nil {
			x.o.Progress(x.progress)
		}
		var last string
		if n := len(chunk.Lines); n > 0 {
			last = chunk.Lines[n-1].Object
		}
		if chunk.Whole || x.postpones(last) {
			if err := x.release(q.Shard, failed); err != nil {
				return err
			}
			failed = nil
		}
		if x.postpones(last) {
			// Jump over the class. "!" sorts before all characters of a name.
			q.After = ExportCursor{Class: classOf(last) + "!"}
			return x.shard(ctx, q)
		}
	}
	return nil
}

// release passes the held lines on, except those of objects that have failed or must wait.
func (x *exporter) release(shard int, failed []Failure) error {
	defer x.held.reset()
	for text, err := range x.held.lines() {
		var l Line
		if err == nil {
			l, err = lineOf(text)
		}
		if err == nil && x.admit(l.Object) &&
			!slices.ContainsFunc(failed, func(f Failure) bool { return f.Object == l.Object }) {
			if err = x.noteLine(&l); err == nil {
				err = x.give(l, nil)
			}
		}
		if err != nil {
			return err
		}
	}
	for _, f := range failed {
		if !x.admit(f.Object) {
			continue
		}
		x.dependents.setSize(f.Object, blobFailed)
		if err := x.give(Line{}, &Missing{f.Object, shard, errors.New(f.Error)}); err != nil {
			return err
		}
	}
	return nil
}
