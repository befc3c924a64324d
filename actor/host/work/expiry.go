package work

import (
	"encoding/binary"

	"github.com/ringfence/ringfence/ring/util/decode"
	"github.com/ringfence/ringfence/store/shard"
)

// Expiry returns when the object expires, or 0.
func (o Object) Expiry() (int64, error) {
	at, _, err := o.expiry()
	return at, err
}

// expiry reads the record. That of a dormant expiry has one more byte: see Contents.Dormant.
func (o Object) expiry() (at int64, dormant bool, _ error) {
	b, ok, err := o.Get(o.key(shard.MetaExpiry))
	if !ok {
		return 0, false, err
	}
	d := decode.Reader{Rest: b}
	d.Format(format)
	at = int64(d.Uvarint())
	if dormant = len(d.Rest) == 1 && d.Rest[0] == 1; dormant {
		d.Byte()
	}
	return at, dormant, d.End("the record of an expiry")
}

func (o Object) dormantExpiry(at int64) []shard.Write {
	b := binary.AppendUvarint([]byte{format}, uint64(at))
	return []shard.Write{put(o.key(shard.MetaExpiry), append(b, 1))}
}

// SetExpiry returns the writes that make the object expire at a time, or never if that is 0.
func (o Object) SetExpiry(at int64) ([]shard.Write, error) {
	old, err := o.Expiry()
	if err != nil || old == at {
		return nil, err
	}
	w := remove(o.key(shard.MetaExpiry))
	if at != 0 {
		w = put(w.Key, binary.AppendUvarint([]byte{format}, uint64(at)))
	}
	return o.moveEntry([]shard.Write{w}, PartExpiry, old, at), nil
}

// Expired reports whether the object must be deleted before its next event.
func (o Object) Expired(now int64) (bool, error) {
	at, dormant, err := o.expiry()
	if err != nil || at == 0 || at > now || dormant {
		return false, err
	}
	held, err := o.Held()
	return !held && err == nil, err
}
