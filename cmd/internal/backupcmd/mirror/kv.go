package mirror

import (
	"fmt"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/store/shard"
)

// kvTable has the keys of KV namespaces as their users know them. The stored form is described in
// actor/host/README.md. A program without Workers has this command too, and links no store.
const (
	kvTable      = "entries"
	kvHeadPrefix = "key/"
	kvPartBytes  = 1 << 20
)

var kvColumns = []string{"key", "value", "metadata", "expiration"}

// kvHead is the record of a key.
type kvHead struct {
	Size       int    `json:"size"`
	Value      []byte `json:"value"`
	Parts      string `json:"parts"`
	Metadata   string `json:"metadata"`
	Expiration int64  `json:"expiration"`
}

// entry returns the value, metadata and expiration of one key of a namespace.
func (s *storage) entry(key string, stored []byte) ([]any, error) {
	var h kvHead
	if actor.Unmarshal(stored, &h) != nil {
		return nil, s.refuseEntry(key)
	}

	for i := 0; h.Parts != "" && i*kvPartBytes < h.Size; i++ {
		b, ok, err := s.get(fmt.Sprintf("part/%s/%02d", h.Parts, i))
		if err != nil {
			return nil, err
		}
		var part []byte
		if !ok || actor.Unmarshal(b, &part) != nil {
			return nil, s.refuseEntry(key)
		}
		h.Value = append(h.Value, part...)
	}

	var expiration any
	if h.Expiration != 0 {
		expiration = h.Expiration
	}
	return []any{textOrBlob(string(h.Value)), orNull(h.Metadata), expiration}, nil
}

func (s *storage) refuseEntry(key string) error {
	return fmt.Errorf("cannot read the key %q of %v: %w", key, s.id, shard.ErrUnknownRecord)
}
