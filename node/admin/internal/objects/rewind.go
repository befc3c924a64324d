package objects

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host"
	"github.com/ringfence/ringfence/actor/host/stored"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/node/internal/rewind"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
	"github.com/ringfence/ringfence/transport"
)

// Rewinds puts back objects of shards that this node owns.
type Rewinds interface {
	Answer(context.Context, ring.ShardID, actor.ID,
		*transport.RewindRequest) (transport.RewindResponse, error)
	AnswerClass(context.Context, *transport.ClassRewindRequest) (transport.ClassRewindResponse,
		error)
	AnswerShard(ctx context.Context, q *rewind.ShardRequest,
		authorize rewind.Authorize) (rewind.ShardResponse, error)
	Closed(limit int) []transport.RewindResponse // one for each closed object
	Progress(host.Closed) transport.RewindResponse
}

// findTime is how long an owner may need to find a moment in the bucket.
const findTime = 8 * time.Second

// ofRewind is the target function of "rewind". With As, the owner of that object does the work, and
// the application must allow both: the caller gets the data of one into the other.
func ofRewind(body []byte) (t target, err error) {
	var q transport.RewindRequest
	if err := decodeJSON(body, &q); err != nil {
		return t, err
	}
	if t.object, err = actor.ParseID(q.Object); err != nil {
		return t, err
	}
	if err := checkRewindable(t.object.Class, t.object.String()); err != nil {
		return t, err
	}
	t.access = []actor.Access{{Object: t.object, Action: actor.ActionRewind}}
	if q.Ticket == "" {
		t.takes = findTime
	}
	if q.As == "" {
		return t, nil
	}
	if q.As == t.object.Key {
		return t, fmt.Errorf("cannot fill %v from itself: name another key, or none", t.object)
	}
	t.object, err = actor.ParseID(t.object.Class + "/" + q.As)
	t.access = append(t.access, actor.Access{Object: t.object, Action: actor.ActionRewind})
	return t, err
}

// checkRewindable refuses the classes of R2. An old bucket would name blobs that are gone, and
// forget those of newer files.
func checkRewindable(class, what string) error {
	if class != binding.ClassR2 && class != binding.ClassBlob {
		return nil
	}
	return fmt.Errorf("cannot rewind %s: an R2 bucket and its files are several objects; "+
		"restore the backup to a new cluster, and fetch the files with r2 object get", what)
}

func (s *Service) rewind(ctx context.Context, at place, body []byte) ([]byte, error) {
	var q transport.RewindRequest
	if err := decodeJSON(body, &q); err != nil {
		return nil, err
	}
	out, err := s.cfg.Rewinds.Answer(ctx, at.shard, at.object, &q)
	if _, moved := errors.AsType[*shard.MovedError](err); moved {
		return nil, errElsewhere
	} else if e, ofHost := err.(*actor.Error); ofHost {
		return nil, refusal(e)
	} else if err != nil {
		return nil, err
	}
	return encodeJSON(&out)
}

// closedMost bounds the closed objects in a checkup.
const closedMost = 100

// closedObjects returns the objects of this node that are closed for a rewind.
func (s *Service) closedObjects() (all []ops.Closed) {
	if s.cfg.Rewinds == nil {
		return nil
	}
	for _, r := range s.cfg.Rewinds.Closed(closedMost) {
		all = append(all,
			ops.Closed{Object: r.Object, Moment: r.Moment, Undo: r.Undo, Error: r.Error})
	}
	return all
}

// inspectRewind adds an object's last writer, its last rewind, and one that has not ended, to its
// inspection.
func (s *Service) inspectRewind(at place, out *ops.Inspection) (err error) {
	if out.WrittenBy, err = stored.LastWriter(at, at.object); err != nil {
		return err
	}
	if out.Rewound, err = stored.Rewound(at, at.object); err != nil {
		return err
	}
	rec, err := stored.Closed(at, at.object)
	if rec == nil {
		return err
	}
	out.Closed = &ops.Closed{Object: out.Object, Moment: rec.Moment, Undo: rec.Undo}
	if s.cfg.Rewinds != nil {
		r := s.cfg.Rewinds.Progress(host.Closed{Shard: at.shard, Object: at.object, Record: *rec})
		out.Closed.Undo, out.Closed.Error = r.Undo, r.Error
	}
	return nil
}

// checkOpen returns an error if an object is closed for a rewind. It may be half written.
func checkOpen(r shard.Reader, id actor.ID) error {
	rec, err := stored.Closed(r, id)
	if rec != nil {
		err = fmt.Errorf("cannot read %v: it is closed for a rewind; try again, and if this "+
			"persists, run doctor", id)
	}
	return err
}
