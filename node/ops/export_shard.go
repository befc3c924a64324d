package ops

import (
	"context"
	"encoding/json"
	"iter"

	"github.com/ringfence/ringfence/node/admin/value"
	"github.com/ringfence/ringfence/transport"
)

// ExportRequest asks for the next objects of one shard, with all their data.
type ExportRequest struct {
	Shard int          `json:"shard"`
	Class string       `json:"class,omitempty"` // empty: all
	Key   string       `json:"key,omitempty"`   // empty: all of the class
	After ExportCursor `json:"after,omitzero"`
	// KeepGoing: an object that cannot be read is listed in Export.Failed. Otherwise the request
	// fails, because a sender that does not know that field would miss the object in silence.
	KeepGoing bool `json:"keep_going,omitempty"`
	// Copy allows reading a copy if the shard has no owner. With Unowned, the node does not first
	// wait for one.
	Copy    bool `json:"copy,omitempty"`
	Unowned bool `json:"unowned,omitempty"`
	// NoCode asks for what a reader gets: see Export.NoCode.
	NoCode bool `json:"no_code,omitempty"`
	// Secrets asks for the values of the Workers' secrets. Without it, only their names are exported.
	Secrets bool `json:"secrets,omitempty"`
}

// ExportCursor is the position of an export in a shard.
type ExportCursor struct {
	Class string     `json:"class"`
	Key   string     `json:"key"`
	From  value.Text `json:"from,omitempty"` // storage key at which the object resumes
	// Database is set if the object's storage is complete and its database is not.
	Database *DatabaseCursor `json:"database,omitempty"`
	// Work is set if only schedules, messages or hashed keys of the object are left.
	Work *WorkCursor `json:"work,omitempty"`
	// View names the state from which the object's first part was read. If it has ended or is
	// missing, the request fails with transport.CodeGone.
	View string `json:"view,omitempty"`
}

// WithinObject reports whether the export resumes in the middle of the cursor's object.
func (c *ExportCursor) WithinObject() bool {
	return c != nil && (c.From != "" || c.Database != nil || c.Work != nil)
}

// WorkCursor is the position of an export in the schedules, messages and hashed idempotency keys of
// an object.
type WorkCursor struct {
	Messages bool `json:"messages,omitempty"` // the schedules are complete
	// From is the name of a schedule, the ID of a message, or "#" and a hash.
	From []byte `json:"from,omitempty"`
}

// DatabaseCursor is the position of an export in the database of an object.
type DatabaseCursor struct {
	From []byte `json:"from"`
	previousCursor
}

// Export is the response to an ExportRequest.
type Export struct {
	Objects []json.RawMessage `json:"objects"`          // each an Exported
	Next    *ExportCursor     `json:"next"`             // null: last page
	Failed  []Failure         `json:"failed,omitempty"` // earlier lines of these objects are void
	View    string            `json:"view,omitempty"`   // of the cursor, if it was read
	Copied  bool              `json:"copied,omitempty"` // the shard has no owner: a copy was read
	// NoCode: deployments of Workers were left out, except for their classes' names and IDs.
	NoCode bool `json:"no_code,omitempty"`
}

// Failure is an object that cannot be exported.
type Failure struct {
	Object string `json:"object"`
	Error  string `json:"error"`
}

// Chunk is one step of the export of a shard.
//
// A large object takes several chunks, and its export may have to start over. So lines count only
// once a chunk is Whole.
type Chunk struct {
	Restart bool // drop all since the last whole chunk, before using this one
	Lines   []Line
	Failed  []Failure // drop the lines of these objects
	Whole   bool      // no object is left in the middle
	Copied  bool      // a copy was read, not the owner
	NoCode  bool      // see Export.NoCode
}

// restarts bounds how often the export of one object starts over. Each time, the node that was
// reading it has failed.
const restarts = 5

// ExportShard returns the chunks of the objects that q asks for. It ends with the first error.
func (c *Client) ExportShard(ctx context.Context, q ExportRequest) iter.Seq2[*Chunk, error] {
	return func(yield func(*Chunk, error) bool) {
		q.KeepGoing = true
		whole, tries, restart := q.After, 0, false // whole: the cursor after the last whole chunk
		for {
			at := q.After
			page, err := askJSON[Export](ctx, c, "export", withAllFields(q))
			switch code := transport.CodeOf(err); {
			case err == nil:
			case !at.WithinObject() || ctx.Err() != nil || !answered(err) ||
				code == transport.CodeForbidden:
				yield(nil, err)
				return
			case code != transport.CodeOther && tries < restarts:
				q.After, tries, restart = whole, tries+1, true
				continue
			default:
				page = &Export{Failed: []Failure{{at.Class + "/" + at.Key, err.Error()}}}
				if q.Key == "" {
					page.Next = &ExportCursor{Class: at.Class, Key: at.Key}
				}
			}
			chunk, err := chunkOf(page)
			if err != nil {
				yield(nil, err)
				return
			}
			chunk.Restart, restart = restart, false
			if !yield(chunk, nil) || page.Next == nil {
				return
			}
			q.After = *page.Next
			if chunk.Whole {
				whole, tries = q.After, 0
			}
		}
	}
}

func chunkOf(page *Export) (*Chunk, error) {
	chunk := &Chunk{Failed: page.Failed, Whole: !page.Next.WithinObject(), Copied: page.Copied,
		NoCode: page.NoCode}
	for _, text := range page.Objects {
		l, err := lineOf(text)
		if err != nil {
			return nil, err
		}
		chunk.Lines = append(chunk.Lines, l)
	}
	return chunk, nil
}
