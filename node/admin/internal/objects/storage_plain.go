package objects

import (
	"bytes"
	"context"
	"encoding/json"
	"strings"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/node/admin/value"
	"github.com/ringfence/ringfence/node/admin/value/plain"
	"github.com/ringfence/ringfence/node/ops"
)

// plainStorage names an operation that only HTTP serves. It is "storage", and adds the plain form
// of each value that people could not read otherwise. The node that receives it converts the
// values, so the object's owner may have any version.
const plainStorage = "storage-plain"

type plainEntry struct {
	entryJSON
	Plain json.RawMessage `json:"plain,omitempty"`
}

func (s *Service) answerPlainStorage(ctx context.Context, body []byte) ([]byte, error) {
	var q struct{ Object string }
	if err := decodeJSON(body, &q); err != nil {
		return nil, err
	}
	body, err := s.answer(ctx, s.operations["storage"], body)
	if err != nil {
		return nil, err
	}
	var page struct {
		ops.Storage
		Entries []plainEntry `json:"storage"`
	}
	if err := json.Unmarshal(body, &page); err != nil {
		return nil, err
	}

	room := storageBytes // a few stored bytes can stand for megabytes
	for i, e := range page.Entries {
		if room <= 0 || ctx.Err() != nil {
			break
		}
		page.Entries[i].Plain = plainForm(e.Value)
		if strings.HasPrefix(q.Object, binding.ClassQueue+"/") && page.Entries[i].Plain == nil {
			page.Entries[i].Plain = plainMessage(e.Value)
		}
		room -= len(page.Entries[i].Plain)
	}
	return encodeJSON(&page)
}

// plainForm returns nil if a value is readable as it is, or if its plain form would say nothing.
func plainForm(tagged json.RawMessage) json.RawMessage {
	if !bytes.Contains(tagged, []byte(`{"$raw":`)) {
		return nil
	}
	stored, err := value.Parse(tagged)
	if err != nil {
		return nil
	}

	text, err := plain.JSON(stored)
	if err != nil || text == "null" {
		return nil
	}
	return json.RawMessage(text)
}

// plainMessage returns nil unless a queue's record is a message of type v8, whose bytes are a
// stored value themselves.
func plainMessage(tagged json.RawMessage) json.RawMessage {
	var m struct {
		Type string
		Data struct {
			Bytes []byte `json:"$bytes"`
		}
	}
	if json.Unmarshal(tagged, &m) != nil || m.Type != "v8" {
		return nil
	}

	text, err := plain.JSON(m.Data.Bytes)
	if err != nil {
		return nil
	}
	return json.RawMessage(`{"type":"v8","data":` + text + "}")
}
