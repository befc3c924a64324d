package admin

import (
	"context"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/alarm"
	"github.com/ringfence/ringfence/actor/host/stored"
	"github.com/ringfence/ringfence/actor/host/tail"
	"github.com/ringfence/ringfence/actor/sqlite/pagefile"
	"github.com/ringfence/ringfence/node/admin/value"
	"github.com/ringfence/ringfence/store/shard"
)

// ObjectRequest asks about one object.
type ObjectRequest struct {
	Object string `json:"object"` // Class/Key
	MayCopy
}

// Inspection is what a cluster knows of one object without waking it.
type Inspection struct {
	Object  string     `json:"object"`
	Shard   uint32     `json:"shard"`
	Owner   *NodeInfo  `json:"owner"` // null: the shard has none, and a copy was read
	Token   uint64     `json:"token"`
	Copies  []NodeInfo `json:"copies"`
	Active  bool       `json:"active"`  // it is in memory
	Running []string   `json:"running"` // methods that run now

	Keys  int   `json:"keys"`
	Bytes int64 `json:"bytes"` // of keys and values
	// Database is the size of its SQL database in bytes, 0 without one.
	Database     int64  `json:"database,omitempty"`
	Partial      bool   `json:"partial,omitempty"` // counting timed out; Keys and Bytes are too low
	Alarm        *Alarm `json:"alarm"`
	StateVersion int    `json:"state_version"`
	Idempotent   int    `json:"idempotent"` // idempotency keys that it remembers
	Sockets      int    `json:"sockets"`
	// LastError is the newest event that failed, if its owner remembers one.
	LastError *tail.Record `json:"last_error"`
}

// Alarm is an object's alarm.
type Alarm struct {
	At       time.Time `json:"at"`           // what SetAlarm was given
	Due      time.Time `json:"due,omitzero"` // of the next try, after failures
	Failures int       `json:"failures,omitempty"`
}

func alarmOf(r *alarm.Record) *Alarm {
	if r == nil {
		return nil
	}
	a := &Alarm{At: time.UnixMilli(r.Scheduled).UTC(), Failures: int(r.Failures)}
	if r.Due != r.Scheduled {
		a.Due = time.UnixMilli(r.Due).UTC()
	}
	return a
}

// countTime is the timeout for counting an object's keys.
const countTime = 800 * time.Millisecond

func (a *Admin) inspect(_ context.Context, at place, body []byte) ([]byte, error) {
	var q ObjectRequest
	if err := decodeJSON(body, &q); err != nil {
		return nil, err
	}
	id, err := actor.ParseID(q.Object)
	if err != nil {
		return nil, err
	}
	out := Inspection{Object: id.String(), Shard: uint32(at.shard), Token: uint64(at.token),
		Running: []string{}}
	if at.token != 0 {
		owner := a.info(a.cfg.Node)
		out.Owner = &owner
	}
	for _, rep := range a.cfg.Ring().Shard(at.shard).Replicas {
		out.Copies = append(out.Copies, a.info(rep.Node))
	}
	for _, r := range a.cfg.Host.Tail().Kept(time.Time{}) {
		if r.Error != nil && r.Class == id.Class && r.Key == id.Key {
			out.LastError = r
		}
	}
	var running []string
	out.Active, running = a.cfg.Host.Look(at.shard, id)
	out.Running = append(out.Running, running...)
	out.Sockets = a.cfg.Host.OpenSockets(at.shard, id)
	records, err := stored.ReadRecords(at, id)
	if err != nil {
		return nil, err
	}
	out.Alarm, out.StateVersion = alarmOf(records.Alarm), records.Version
	out.Idempotent = len(records.Replies)
	head, err := stored.Page(at, id, pagefile.HeadKey)
	if err != nil {
		return nil, err
	}
	out.Database = pagefile.SizeOf(head)
	began := time.Now()
	err = stored.Items(at, id, "", "", func(key string, v []byte) bool {
		out.Keys++
		out.Bytes += int64(len(key) + len(v))
		out.Partial = out.Keys%256 == 0 && time.Since(began) > countTime
		return !out.Partial
	})
	if err != nil {
		return nil, err
	}
	return encodeJSON(&out)
}

// StorageRequest asks for what an object has stored, in the order of its keys.
type StorageRequest struct {
	Object string     `json:"object"`
	Prefix value.Text `json:"prefix,omitempty"`
	From   value.Text `json:"from,omitempty"`  // the first key; see Storage.Next
	Limit  int        `json:"limit,omitempty"` // 0: as many as fit into an answer
	MayCopy
}

// Storage is the response to a StorageRequest.
type Storage struct {
	Object  string  `json:"object"`
	Storage []Entry `json:"storage"`
	// Next is the first key of the next page, or nil after the last page.
	Next   *value.Text `json:"next,omitempty"`
	Copied bool        `json:"copied,omitempty"` // the shard has no owner: a copy was read
}

// Entry is one key and its value.
type Entry struct {
	Key   value.Text  `json:"key"`
	Value value.Value `json:"value"`
}

// storageBytes bounds a response, not counting its last value.
const storageBytes = 4 << 20

func (a *Admin) storage(at place, body []byte) ([]byte, error) {
	var q StorageRequest
	if err := decodeJSON(body, &q); err != nil {
		return nil, err
	}
	id, err := actor.ParseID(q.Object)
	if err != nil {
		return nil, err
	}
	entries, next, err := readEntries(at, id, string(q.Prefix), string(q.From), q.Limit,
		storageBytes)
	if err != nil {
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

// readEntries reads entries from one snapshot, until their JSON reaches size bytes or there are
// limit of them. next is the first unread key, or nil.
func readEntries(r shard.Reader, id actor.ID, prefix, from string,
	limit, size int) (out []entryJSON, next *value.Text, err error) {
	out = []entryJSON{}
	err = stored.Items(r, id, prefix, from, func(key string, v []byte) bool {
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
