package objects

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/stored"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/node/access"
	"github.com/ringfence/ringfence/node/admin/internal/request"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/transport"
)

// cursorMark begins each cursor, so that none begins like a flag.
const cursorMark = "k"

// cursorOf returns the cursor of the page that follows an object.
func cursorOf(q *ops.ObjectsRequest, last actor.ID) string {
	name := last.Key
	if q.AllClasses {
		name = last.String()
	}
	return cursorMark + base64.RawURLEncoding.EncodeToString([]byte(name))
}

// parseCursor undoes cursorOf.
func parseCursor(q *ops.ObjectsRequest) (last actor.ID, err error) {
	name, err := base64.RawURLEncoding.DecodeString(q.Cursor[1:])
	last = actor.ID{Class: q.Class, Key: string(name)}
	if q.AllClasses {
		last.Class, last.Key, _ = strings.Cut(last.Key, "/")
	}
	if err != nil || q.Cursor[:1] != cursorMark || last.Class == "" || last.Key == "" {
		return last, fmt.Errorf("invalid cursor %.100q: pass one that an earlier list returned",
			q.Cursor)
	}
	return last, nil
}

func queryOf(q *ops.ObjectsRequest) (s stored.Query, err error) {
	if !q.AllClasses {
		err = hosting.ValidateClass(q.Class)
	} else if q.Class != "" || q.Prefix != "" {
		err = errors.New("all_classes excludes class and prefix")
	}
	if err != nil {
		return s, err
	}
	if q.Limit == 0 {
		q.Limit = ops.ObjectsDefault
	}
	if q.Limit < 1 || q.Limit > ops.ObjectsMax {
		return s, fmt.Errorf("invalid limit %d: want 1 to %d", q.Limit, ops.ObjectsMax)
	}
	s = stored.Query{Class: q.Class, Prefix: q.Prefix, Limit: q.Limit}
	if q.Cursor != "" {
		s.After, err = parseCursor(q)
	}
	return s, err
}

// hasCode reports whether the node serves a class. The host also takes the runs of a removed
// workflow, but only to show them as stuck.
func (s *Service) hasCode(class string) bool {
	w := s.cfg.Workers
	return s.cfg.Host.HasClass(class) && (w == nil || !w.IsOrphaned(class))
}

// requestObjectsHere asks a node for the objects in its shards.
const requestObjectsHere = "objects.here"

type objectsHere struct {
	Query  stored.Query   `json:"query"`
	Copies []ring.ShardID `json:"copies,omitempty"` // shards whose local copy may be read
	// Share is how many objects to read of each shard. 0 means Query.Limit.
	Share int `json:"share,omitempty"`
}

// shareOf returns how many objects of a page one shard has at most, as a rule. Keys are spread by
// their hashes. To read a whole page of each shard would multiply the work by the number of shards.
func shareOf(limit, shards int) int { return min(limit, 2*limit/shards+16) }

type objectsPart struct {
	stored.Part
	Shards []ring.ShardID `json:"shards"` // that it covers
	Copied int            `json:"copied"` // of those, how many it does not own
	Serves bool           `json:"serves"`
}

func (s *Service) answerObjectsHere(ctx context.Context, body []byte) ([]byte, error) {
	var q objectsHere
	if err := decodeJSON(body, &q); err != nil {
		return nil, err
	}
	out, err := s.objectsHere(ctx, &q)
	if err != nil {
		return nil, err
	}
	return encodeJSON(out)
}

func (s *Service) objectsHere(ctx context.Context, q *objectsHere) (out objectsPart, err error) {
	if err := s.authorize(ctx, actor.ActionObjects, actor.ID{Class: q.Query.Class}); err != nil {
		return out, err
	}
	r := s.cfg.Ring()
	if r == nil {
		return out, request.ErrForming
	}
	if q.Query.Limit < 1 || q.Query.Limit > ops.ObjectsMax {
		return out, fmt.Errorf("invalid limit %d", q.Query.Limit)
	}
	wanted := make([]bool, r.Shards())
	for _, shardID := range q.Copies {
		if int(shardID) < len(wanted) {
			wanted[shardID] = true
		}
	}
	ofShard := q.Query
	ofShard.Now, ofShard.Hidden = s.readExpiryClock(), access.ClassVault
	if q.Share > 0 {
		ofShard.Limit = min(q.Share, ofShard.Limit)
	}
	var parts []stored.Part
	for i, copied := range wanted {
		at, err := s.place(ring.ShardID(i), copied, true)
		if errors.Is(err, errElsewhere) {
			continue
		} else if err != nil {
			return out, err
		}
		ids, more, err := stored.Objects(at, ofShard)
		at.release()
		if err != nil {
			return out, err
		}
		parts = append(parts, stored.Part{IDs: ids, More: more})
		out.Shards = append(out.Shards, at.shard)
		if at.token == 0 {
			out.Copied++
		}
		if len(parts) == 16 { // so that memory does not grow with the shards
			ids, more = stored.Merge(q.Query.Limit, parts...)
			parts = append(parts[:0], stored.Part{IDs: ids, More: more})
		}
	}
	out.IDs, out.More = stored.Merge(q.Query.Limit, parts...)
	out.Serves = s.hasCode(q.Query.Class)
	return out, nil
}

func (s *Service) answerObjects(ctx context.Context, body []byte) ([]byte, error) {
	return s.listObjects(ctx, body, false)
}

// listObjects merges the lists of all nodes. The pages follow the order of the keys and not the
// shards, so that a cursor stays valid when shards move and objects come and go.
func (s *Service) listObjects(ctx context.Context, body []byte, failedAlarms bool) ([]byte, error) {
	var q ops.ObjectsRequest
	if err := decodeJSON(body, &q); err != nil {
		return nil, err
	}
	query, err := queryOf(&q)
	if err != nil {
		return nil, err
	}
	query.FailedAlarms = failedAlarms
	if err := s.cfg.Guard.CheckClass(ctx, q.Class); err != nil {
		return nil, err
	}
	r := s.cfg.Ring()
	if r == nil {
		return nil, request.ErrForming
	}
	out := ops.Objects{Objects: []ops.Object{}}
	var ids []actor.ID
	var more bool
	for _, share := range []int{shareOf(query.Limit, r.Shards()), query.Limit} {
		parts, err := s.gather(ctx, objectsHere{Query: query, Share: share}, q.Copy, &out)
		if err != nil {
			return nil, err
		}
		if ids, more = stored.Merge(query.Limit, parts...); !more || len(ids) == query.Limit {
			break
		}
	}
	for _, id := range ids {
		out.Objects = append(out.Objects, ops.Object{Object: id.String(), Key: id.Key})
	}
	if more && len(ids) > 0 {
		out.Cursor = cursorOf(&q, ids[len(ids)-1])
	}
	return encodeJSON(out)
}

// gather asks all members until every shard is covered by its owner. If copied is set, a copy may
// cover a shard that has had no owner for ownerTime.
func (s *Service) gather(ctx context.Context, base objectsHere, copied bool,
	out *ops.Objects) (parts []stored.Part, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type answer struct {
		objectsPart
		node ring.NodeID
		err  error
	}
	var covered map[ring.ShardID]bool
	asked := map[ring.NodeID]time.Time{} // since when each node owes a reply, over all attempts
	began, wait := time.Now(), ownerTime
	for {
		r := s.cfg.Ring()
		if r == nil || s.cfg.Peers() == nil {
			return nil, request.ErrForming
		}
		q := base
		if copied && time.Since(began) >= ownerTime {
			for shardID := range ring.ShardID(r.Shards()) {
				if !covered[shardID] {
					q.Copies = append(q.Copies, shardID)
				}
			}
		}
		members := r.Members()
		answers := make(chan answer, len(members))
		for _, m := range members {
			if asked[m.ID].IsZero() {
				asked[m.ID] = time.Now()
			}
			go func() {
				p, err := s.askObjects(ctx, m.ID, &q)
				answers <- answer{p, m.ID, err}
			}()
		}
		covered, parts = map[ring.ShardID]bool{}, nil
		out.Serving, out.Copied = nil, 0
		patience := time.After(wait)
		wait *= 2 // or a slow machine would never answer in time
		var failed error
	answered:
		for range members {
			select {
			case got := <-answers:
				if got.err != nil && ctx.Err() != nil {
					continue // the node is still silent: only the wait for it has ended
				}
				delete(asked, got.node)
				if transport.CodeOf(got.err) == transport.CodeForbidden {
					return nil, got.err
				}
				if got.err != nil {
					failed = errors.Join(failed, got.err)
					continue
				}
				for _, shardID := range got.Shards {
					covered[shardID] = true
				}
				parts = append(parts, got.Part)
				out.Copied += got.Copied
				if got.Serves {
					out.Serving = append(out.Serving, got.node.String())
				}
				if len(covered) >= r.Shards() { // the others only say whether they serve the class
					patience = time.After(ownerPause)
				}
			case <-patience:
				break answered
			}
		}
		if len(covered) >= r.Shards() {
			return parts, nil
		}
		if sleep.For(ctx, ownerPause) != nil {
			return nil, noOwner(missing(covered), errors.Join(failed, explainSilence(asked)))
		}
	}
}

// missing returns the first shard that is not covered.
func missing(covered map[ring.ShardID]bool) (s ring.ShardID) {
	for covered[s] {
		s++
	}
	return s
}

func (s *Service) askObjects(ctx context.Context, id ring.NodeID,
	q *objectsHere) (out objectsPart, err error) {
	if id == s.cfg.Node {
		return s.objectsHere(ctx, q)
	}
	body, err := encodeJSON(q)
	if err != nil {
		return out, err
	}
	b, err := s.cfg.Peers().AskOften(ctx, id, requestObjectsHere, body)
	if err == nil {
		err = decodeJSON(b, &out)
	}
	return out, err
}

// readExpiryClock returns the time by which lists and exports leave out expired objects. With a
// wrong clock it is before every expiry, or an export would silently lack live objects.
func (s *Service) readExpiryClock() int64 {
	if s.cfg.ClockIsFar != nil && s.cfg.ClockIsFar() {
		return 0
	}
	return time.Now().UnixMilli()
}

// HasData reports whether an object has stored anything. Without a key, any object counts.
func (s *Service) HasData(ctx context.Context, id actor.ID) (bool, error) {
	page, err := s.ListObjects(ctx, ops.ObjectsRequest{Class: id.Class, Prefix: id.Key, Limit: 1})
	if err != nil {
		return false, err
	}
	return len(page.Objects) > 0 && (id.Key == "" || page.Objects[0].Key == id.Key), nil
}

// ListObjects implements deploy.Objects.
func (s *Service) ListObjects(ctx context.Context, q ops.ObjectsRequest) (*ops.Objects, error) {
	body, err := encodeJSON(q)
	if err == nil {
		body, err = s.answerObjects(ctx, body)
	}
	if err != nil {
		return nil, err
	}

	page := new(ops.Objects)
	return page, json.Unmarshal(body, page)
}
