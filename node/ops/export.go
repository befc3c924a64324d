package ops

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"

	"github.com/ringfence/ringfence/transport"
)

// ExportOptions says what Export reads, and how.
type ExportOptions struct {
	Class      string // empty: all
	Key        string // empty: all of the class
	FromCopies bool   // a shard without an owner is read from any copy
	Dir        string // for a temporary file; empty: the system's

	// These may be nil.
	Progress func(ExportProgress)
	Torn     func(object string) // see Chunk.Torn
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
func (c *Client) Export(ctx context.Context, o ExportOptions) iter.Seq2[Line, error] {
	return func(yield func(Line, error) bool) {
		x := exporter{c: c, o: o, yield: yield, held: spool{dir: o.Dir}}
		defer x.held.reset()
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

	progress ExportProgress
	unowned  []int // shards that had no owner when the status was last read
	held     spool // lines since the last whole chunk
	torn     string
}

func (x *exporter) give(l Line, err error) error {
	if !x.yield(l, err) {
		return errStopped
	}
	return nil
}

func (x *exporter) run(ctx context.Context) error {
	r, err := x.c.Ring(ctx)
	if err != nil {
		return err
	}
	from, to := 0, r.Shards()
	if x.o.Key != "" {
		from = int(r.ShardOf(x.o.Class, x.o.Key))
		to = from + 1
	}
	x.progress.Shards = to - from
	for s := from; s < to; s++ {
		x.progress.Shard++
		copies, unowned := x.progress.Copied, slices.Contains(x.unowned, s)
		err := errUnowned
		if !unowned || x.o.FromCopies {
			err = x.shard(ctx, ExportRequest{Shard: s, Class: x.o.Class, Key: x.o.Key,
				Causes: true,
				Copy:   x.o.FromCopies, Unowned: unowned})
		}
		if err != nil && !errors.Is(err, errUnowned) && (!answered(err) || ctx.Err() != nil ||
			transport.CodeOf(err) == transport.CodeForbidden) {
			return err // the next shard would fail in the same way
		}
		// Waiting for each shard that has lost its majority would take hours.
		if !unowned && (err != nil || x.progress.Copied > copies) && s+1 < to {
			if status, err := x.c.Status(ctx); err == nil {
				x.unowned = status.UnownedShards
			}
		}
		if err != nil {
			if err := x.give(Line{}, &Missing{Shard: s, Err: err}); err != nil {
				return err
			}
		}
	}
	return nil
}

func (x *exporter) shard(ctx context.Context, q ExportRequest) error {
	defer x.held.reset()
	var failed []Failure
	copied := false
	for chunk, err := range x.c.ExportShard(ctx, q) {
		if err != nil {
			return err
		}
		if chunk.Restart {
			x.held.reset()
			failed = nil
		}
		if failed = append(failed, chunk.Failed...); chunk.Copied && !copied {
			copied = true
			x.progress.Copied++
		}
		if chunk.Torn != "" && chunk.Torn != x.torn && x.o.Torn != nil {
			x.torn = chunk.Torn
			x.o.Torn(chunk.Torn)
		}
		for _, l := range chunk.Lines {
			x.progress.Bytes += int64(len(l.JSON)) + 1
			if err := x.held.add(l.JSON); err != nil {
				return err
			}
		}
		if x.progress.NoCode = x.progress.NoCode || chunk.NoCode; x.o.Progress != nil {
			x.o.Progress(x.progress)
		}
		if chunk.Whole {
			if err := x.release(q.Shard, failed); err != nil {
				return err
			}
			failed = nil
		}
	}
	return nil
}

// release passes the held lines on, except those of objects that have failed.
func (x *exporter) release(shard int, failed []Failure) error {
	defer x.held.reset()
	for text, err := range x.held.lines() {
		var l Line
		if err == nil {
			l, err = lineOf(text)
		}
		if err == nil &&
			!slices.ContainsFunc(failed, func(f Failure) bool { return f.Object == l.Object }) {
			err = x.give(l, nil)
		}
		if err != nil {
			return err
		}
	}
	for _, f := range failed {
		if err := x.give(Line{}, &Missing{f.Object, shard, errors.New(f.Error)}); err != nil {
			return err
		}
	}
	return nil
}
