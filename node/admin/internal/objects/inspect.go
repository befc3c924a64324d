package objects

import (
	"context"
	"time"

	"github.com/ringfence/ringfence/actor/host/alarm"
	"github.com/ringfence/ringfence/actor/host/stored"
	"github.com/ringfence/ringfence/actor/host/work"
	"github.com/ringfence/ringfence/node/admin/value"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring"
)

func alarmOf(r *alarm.Record) *ops.Alarm {
	if r == nil {
		return nil
	}
	a := &ops.Alarm{At: time.UnixMilli(r.Scheduled).UTC(), Failures: int(r.Failures)}
	if r.IsFailed() {
		a.FailedAt = time.UnixMilli(r.FailedAt).UTC()
		a.Error = r.Error
	} else if r.Due != r.Scheduled && !r.IsHeld() {
		a.Due = time.UnixMilli(r.Due).UTC()
	}
	return a
}

// countTime is the timeout for counting an object's keys.
const countTime = 800 * time.Millisecond

func (s *Service) inspect(_ context.Context, at place, body []byte) ([]byte, error) {
	var q ops.InspectRequest
	if err := decodeJSON(body, &q); err != nil {
		return nil, err
	}
	id := at.object
	out := ops.Inspection{Object: id.String(), Shard: uint32(at.shard), Token: uint64(at.token),
		Running: []string{}}
	if at.token != 0 {
		owner := s.info(s.cfg.Node)
		out.Owner = &owner
	}
	for _, rep := range s.cfg.Ring().Shard(at.shard).Replicas {
		out.Copies = append(out.Copies, s.info(rep.Node))
	}
	out.LastError = findLastErrors(s.cfg.Host.Tail(), id)[id]
	var running []string
	out.Active, running = s.cfg.Host.Look(at.shard, id)
	out.Running = append(out.Running, running...)
	out.Sockets = s.cfg.Host.OpenSockets(at.shard, id)
	records, err := stored.ReadRecords(at, id)
	if err != nil {
		return nil, err
	}
	out.Alarm, out.StateVersion = alarmOf(records.Alarm), records.Version
	out.AlarmHeld = records.Alarm != nil && records.Alarm.IsHeld()
	if out.Unfinished, err = stored.Unfinished(at, id); err != nil {
		return nil, err
	}
	if err := s.inspectRewind(at, &out); err != nil {
		return nil, err
	}
	if out.InspectedWork, err = inspectWork(at, id, q.Limit); err != nil {
		return nil, err
	}
	if s.hasFlow(id.Class) && out.Closed == nil {
		if out.Run, err = inspectRun(at, id); err != nil {
			return nil, err
		}
		if err := s.deriveRunEntry(at, id, out.Indexes); err != nil {
			return nil, err
		}
	}
	out.Idempotent = len(records.Replies)
	space, err := s.openKeySpace(at, q.Facet)
	if err != nil {
		return nil, err
	}
	own, err := space.measure(time.Now().Add(countTime))
	if err != nil {
		return nil, err
	}
	out.Keys, out.Bytes, out.Partial, out.Database = own.Keys, own.Bytes, own.Partial, own.Database
	if err := space.listFacets(&q, &out); err != nil {
		return nil, err
	}
	began := time.Now()
	err = work.EachHashed(at, id, nil, func(work.Hashed) bool {
		out.Idempotent++
		out.MoreIdempotent = out.Idempotent%256 == 0 && time.Since(began) > countTime
		return !out.MoreIdempotent
	})
	if err != nil {
		return nil, err
	}
	shown := hideSecrets(s, out)
	// The sender has named the object, and may go on to call its nodes.
	shown.Object, shown.Owner, shown.Copies = out.Object, out.Owner, out.Copies
	shown.FacetCursor = out.FacetCursor
	return encodeJSON(&shown)
}

// storageBytes bounds a response, not counting its last value.
const storageBytes = 4 << 20

func (s *Service) storage(_ context.Context, at place, body []byte) ([]byte, error) {
	var q ops.StorageRequest
	if err := decodeJSON(body, &q); err != nil {
		return nil, err
	}
	id := at.object
	if err := checkOpen(at, id); err != nil {
		return nil, err
	}
	space, err := s.openKeySpace(at, q.Facet)
	if err != nil {
		return nil, err
	}
	s.keepBlobs(at) // the role reader downloads files this way
	entries, next, err := readEntries(space, string(q.Prefix), string(q.From), q.Limit,
		storageBytes)
	if err == nil && id == deploy.TableID {
		err = hideInTable(entries)
	}
	if err != nil {
		return nil, err
	}
	if err := hideSensitive(at, id, entries); err != nil {
		return nil, err
	}
	out := struct {
		Object  string      `json:"object"`
		Storage []entryJSON `json:"storage"`
		Next    *value.Text `json:"next,omitempty"`
		Copied  bool        `json:"copied,omitempty"`
	}{id.String(), entries, next, at.token == 0}
	return encodeJSON(&out)
}

// readEntries reads entries until their JSON reaches size bytes or there are
// limit of them. next is the first unread key, or nil.
func readEntries(k keySpace, prefix, from string,
	limit, size int) (out []entryJSON, next *value.Text, err error) {
	out = []entryJSON{}
	err = k.items(prefix, from, func(key string, v []byte) bool {
		if size <= 0 || limit > 0 && len(out) == limit {
			next = (*value.Text)(&key)
			return false
		}
		e := entryJSON{Key: value.Text(key), size: len(key) + len(v)}
		e.Value, _ = value.Value(v).MarshalJSON() // never fails, for values or keys
		name, _ := e.Key.MarshalJSON()            // a control character takes six bytes
		size -= len(name) + len(e.Value)
		out = append(out, e)
		return true
	})
	return out, next, err
}

func (s *Service) info(id ring.NodeID) ops.NodeInfo {
	return ops.NodeInfo{ID: id.String(), Addr: s.cfg.Peers().Address(id)}
}
