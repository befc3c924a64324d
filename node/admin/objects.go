package admin

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/stored"
	"github.com/ringfence/ringfence/node/access"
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
		err = actor.ValidateClass(q.Class)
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

// orphanFinder is a Workers that knows which workflows are deployed.
type orphanFinder interface{ IsOrphaned(class string) bool }

// hasCode reports whether the node serves a class. The host also takes the runs of a removed
// workflow, but only to show them as stuck.
func (a *Admin) hasCode(class string) bool {
	w, ok := a.cfg.Workers.(orphanFinder)
	return a.cfg.Host.HasClass(class) && !(ok && w.IsOrphaned(class))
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

func (a *Admin) answerObjectsHere(ctx context.Context, body []byte) ([]byte, error) {
	var q objectsHere
	if err := decodeJSON(body, &q); err != nil {
		return nil, err
	}
	out, err := a.objectsHere(ctx, &q)
	if err != nil {
		return nil, err
	}
	return encodeJSON(out)
}

func (a *Admin) objectsHere(ctx context.Context, q *objectsHere) (out objectsPart, err error) {
	if err := a.authorize(ctx, actor.ActionObjects, actor.ID{Class: q.Query.Class}); err != nil {
		return out, err
	}
	r := a.cfg.Ring()
	if r == nil {
		return out, errForming
	}
	if q.Query.Limit < 1 || q.Query.Limit > ops.ObjectsMax {
		return out, fmt.Errorf("invalid limit %d", q.Query.Limit)
	}
	wanted := make([]bool, r.Shards())
	for _, s := range q.Copies {
		if int(s) < len(wanted) {
			wanted[s] = true
		}
	}
	ofShard := q.Query
	ofShard.Now, ofShard.Hidden = a.readExpiryClock(), access.ClassVault
	if q.Share > 0 {
		ofShard.Limit = min(q.Share, ofShard.Limit)
	}
	var parts []stored.Part
	for i, copied := range wanted {
		at, err := a.place(ring.ShardID(i), copied, true)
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
	out.Serves = a.hasCode(q.Query.Class)
	return out, nil
}

func (a *Admin) answerObjects(ctx context.Context, body []byte) ([]byte, error) {
	return a.listObjects(ctx, body, false)
}

// listObjects merges the lists of all nodes. The pages follow the order of the keys and not the
// shards, so that a cursor stays valid when shards move and objects come and go.
func (a *Admin) listObjects(ctx context.Context, body []byte, failedAlarms bool) ([]byte, error) {
	var q ops.ObjectsRequest
	if err := decodeJSON(body, &q); err != nil {
		return nil, err
	}
	query, err := queryOf(&q)
	if err != nil {
		return nil, err
	}
	query.FailedAlarms = failedAlarms
	if err := a.cfg.Guard.CheckClass(ctx, q.Class); err != nil {
		return nil, err
	}
	r := a.cfg.Ring()
	if r == nil {
		return nil, errForming
	}
	out := ops.Objects{Objects: []ops.Object{}}
	var ids []actor.ID
	var more bool
	for _, share := range []int{shareOf(query.Limit, r.Shards()), query.Limit} {
		parts, err := a.gather(ctx, objectsHere{Query: query, Share: share}, q.Copy, &out)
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
func (a *Admin) gather(ctx context.Context, request objectsHere, copied bool,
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
		r := a.cfg.Ring()
		if r == nil || a.cfg.Peers() == nil {
			return nil, errForming
		}
		q := request
		if copied && time.Since(began) >= ownerTime {
			for s := range ring.ShardID(r.Shards()) {
				if !covered[s] {
					q.Copies = append(q.Copies, s)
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
				p, err := a.askObjects(ctx, m.ID, &q)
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
				for _, s := range got.Shards {
					covered[s] = true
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

func (a *Admin) askObjects(ctx context.Context, id ring.NodeID,
	q *objectsHere) (out objectsPart, err error) {
	if id == a.cfg.Node {
		return a.objectsHere(ctx, q)
	}
	body, err := encodeJSON(q)
	if err != nil {
		return out, err
	}
	b, err := a.cfg.Peers().AskOften(ctx, id, requestObjectsHere, body)
	if err == nil {
		err = decodeJSON(b, &out)
	}
	return out, err
}

func (a *Admin) clockIsFar() bool { return a.cfg.ClockIsFar != nil && a.cfg.ClockIsFar() }

// readExpiryClock returns the time by which lists and exports leave out expired objects. With a
// wrong clock it is before every expiry, or an export would silently lack live objects.
func (a *Admin) readExpiryClock() int64 {
	if a.clockIsFar() {
		return 0
	}
	return time.Now().UnixMilli()
}
