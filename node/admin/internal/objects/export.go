package objects

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/parts"
	"github.com/ringfence/ringfence/actor/host/stored"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/node/access"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/store"
	"github.com/ringfence/ringfence/transport"
)

// Bounds of a response to an export.
const (
	exportObjects = 512
	exportTime    = 500 * time.Millisecond
	exportPage    = 4 << 20 // bytes, not counting its last object
	exportBytes   = 4 << 20 // bytes of one object: storage as JSON, and pages
)

func ofExport(body []byte) (t target, err error) {
	var q ops.ExportRequest
	if err := decodeJSON(body, &q); err != nil {
		return t, err
	}
	if q.Class != "" {
		err = hosting.ValidateClass(q.Class)
	}
	t = target{shard: q.Shard, copy: q.Copy, unowned: q.Copy && q.Unowned}
	if q.After.WithinObject() { // the cursor may name another object than the request
		t.object, t.view = actor.ID{Class: q.After.Class, Key: q.After.Key}, q.After.View
		t.access = []actor.Access{{Object: t.object, Action: actor.ActionExport}}
	}
	t.access = append(t.access,
		actor.Access{Object: actor.ID{Class: q.Class, Key: q.Key}, Action: actor.ActionExport})
	return t, err
}

func (s *Service) export(ctx context.Context, at place, body []byte) ([]byte, error) {
	x := exporter{s: s, at: at,
		out: ops.Export{Objects: []json.RawMessage{}, Copied: at.token == 0}}
	err := decodeJSON(body, &x.q)
	x.code = mayReadCode(ctx) && !x.q.NoCode
	switch {
	case err != nil:
	case x.q.After.WithinObject():
		err = x.resume()
	case x.q.Key != "":
		err = x.add(&ops.ExportCursor{Class: x.q.Class, Key: x.q.Key})
	default:
		err = x.addObjects()
	}
	if err != nil {
		return nil, err
	}
	return encodeJSON(&x.out)
}

// exporter builds the response to one request.
type exporter struct {
	s    *Service
	at   place
	q    ops.ExportRequest
	out  ops.Export
	size int  // of the lines
	code bool // deployments are exported too
}

// resume adds the next lines of the cursor's object, and no other object: the view is old by now.
func (x *exporter) resume() error {
	after := &x.q.After
	if after.View == "" { // the parts would be of different moments
		return errGone
	}

	x.out.View = after.View
	err := x.add(after)
	if x.out.Next == nil && x.q.Key == "" {
		x.out.Next = &ops.ExportCursor{Class: after.Class, Key: after.Key}
	}
	return err
}

// addObjects adds the objects after the cursor, until the response is full.
func (x *exporter) addObjects() error {
	began := time.Now()
	ids, more, err := stored.Objects(x.at, stored.Query{Class: x.q.Class, Limit: exportObjects,
		After: actor.ID{Class: x.q.After.Class, Key: x.q.After.Key}, Now: x.s.readExpiryClock()})
	if err != nil {
		return err
	}
	for i, id := range ids {
		at := &ops.ExportCursor{Class: id.Class, Key: id.Key}
		if err := x.add(at); err != nil || x.out.Next != nil {
			return err
		}
		full := x.size >= exportPage || time.Since(began) >= exportTime
		if last := i == len(ids)-1; last && more || !last && full {
			x.out.Next = at
			break
		}
	}
	return nil
}

// add adds lines of an object, from the cursor on. If they are not the last ones, it sets out.Next.
func (x *exporter) add(from *ops.ExportCursor) error {
	at := x.at
	at.object = actor.ID{Class: from.Class, Key: from.Key}
	if from.Class == access.ClassVault {
		return nil
	} else if access.Reserved(from.Class) && !x.code {
		return x.addNames(at)
	}
	if err := parts.CheckMessages(at.Reader, at.object); errors.Is(err, parts.ErrFolding) {
		return transport.Refuse(transport.CodeBusy, "%v: %v", at.object, err) // asks for a new view
	} else if err != nil {
		return err
	}
	x.s.keepBlobs(at)

	lines, next, err := exportLines(at, from, !x.s.isGoClass(from.Class), x.s.readExpiryClock(),
		exportBytes)
	if err == nil && at.object == deploy.TableID && !x.q.Secrets {
		err = omitSecrets(lines)
	}
	if err != nil {
		if !x.q.KeepGoing || errors.Is(err, store.ErrClosed) {
			return err
		}
		x.out.Failed = append(x.out.Failed, ops.Failure{Object: at.object.String(),
			Error: err.Error()})
		return nil
	}
	for _, line := range lines {
		x.size += len(line)
	}
	x.out.Objects, x.out.Next = append(x.out.Objects, lines...), next
	if next != nil {
		next.View = x.s.views.keep(x.s.cfg.Node, at)
	}
	return nil
}

// keepBlobs is for a request that reads the records of an object. If that is an R2 bucket, it must
// not drop early the blobs that the caller reads next.
func (s *Service) keepBlobs(at place) {
	if at.object.Class == binding.ClassR2 && s.cfg.NoteExport != nil {
		s.cfg.NoteExport(at.shard)
	}
}
