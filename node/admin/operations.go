package admin

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/ring"
)

// operation is an operator's request that any node serves, with JSON in and out.
type operation struct {
	changes bool // false: read-only
	answer  func(context.Context, []byte) ([]byte, error)
}

// operations returns all operations, by name. They are served both as named requests and over HTTP.
// Package access lists the rights that they require.
func (a *Admin) operations() map[string]operation {
	return map[string]operation{
		"status":  {false, a.answerStatusJSON},
		"classes": {false, a.answerClasses},
		"objects": {false, a.answerObjects},
		"inspect": {false, a.ofObject("inspect")},
		"storage": {false, a.ofObject("storage")},
		"pages":   {false, a.ofObject("pages")},
		"tables":  {false, a.ofObject("tables")},
		"export":  {false, a.answerExport},
		"tail":    {false, a.answerTail},
		"checkup": {false, a.answerCheckup},
		"call":    {true, a.answerCall},
		"evict":   {true, a.ofObject("evict")},
		"import":  {true, a.ofObject("import")},
		"delete":  {true, a.ofObject("delete")},
	}
}

// ofObject returns a handler that forwards a request to the owner of its object.
func (a *Admin) ofObject(name string) func(context.Context, []byte) ([]byte, error) {
	return func(ctx context.Context, body []byte) ([]byte, error) {
		var q struct {
			Object string `json:"object"`
			Copy   bool   `json:"copy"`
		}
		if err := decodeJSON(body, &q); err != nil {
			return nil, err
		}
		id, err := actor.ParseID(q.Object)
		if err != nil {
			return nil, err
		}
		r := a.cfg.Ring()
		if r == nil {
			return nil, errForming
		}
		return a.atOwner(ctx, r.ShardOf(id.Class, id.Key), name, body, q.Copy)
	}
}

func decodeJSON(body []byte, into any) error {
	if len(body) == 0 {
		return errors.New("the question is empty: want a JSON object")
	}
	err := actor.CheckText(body) // decoding invalid text would name another object
	if err == nil {
		err = json.Unmarshal(body, into)
	}
	if err != nil {
		return fmt.Errorf("the question cannot be read: %w", err)
	}
	return nil
}

// encodeJSON is json.Marshal, but leaves <, > and & as they are: each would take six bytes.
func encodeJSON(v any) ([]byte, error) {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	err := e.Encode(v)
	return bytes.TrimSuffix(b.Bytes(), []byte("\n")), err
}

func checkShard(r *ring.Ring, s int) error {
	if r == nil {
		return errForming
	}
	if s < 0 || s >= r.Shards() {
		return fmt.Errorf("there is no shard %d: the cluster has %d", s, r.Shards())
	}
	return nil
}
