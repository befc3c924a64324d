package shard

import (
	"bytes"
	"fmt"

	"github.com/ringfence/ringfence/ring/util/decode"
)

// Hold is the record under a HoldKey. While an object is held, calls run, but nothing of it falls
// due or expires. Times are in milliseconds since 1970.
type Hold struct {
	Since   int64 // when the lost time began; 0: this record holds nothing
	Resumed bool  // wider holds do not apply
	// ExpirySet is when the object last set its expiry under a hold. No earlier time is lost to it.
	ExpirySet int64
	// Copy marks the hold of a copy from rewind --as. Only a command that names the object ends
	// it: the copy would repeat what its source does, under other idempotency keys.
	Copy bool
}

// Holds reports whether the record holds work back.
func (h Hold) Holds() bool { return h.Since != 0 }

// HoldKey returns the key of the hold of an object: kind ‖ class ‖ 0 ‖ key. Without a key it is
// that of a class, and without both that of the shard. It is not a MetaKey, because a hold also
// covers objects that do not exist yet.
func HoldKey(class, key string) []byte { return makeNamed(kindHold, class, key) }

// ParseHoldKey returns the parts of a key that HoldKey made. ok is false for any other key.
func ParseHoldKey(b []byte) (class, key string, ok bool) {
	if len(b) == 0 || b[0] != kindHold {
		return "", "", false
	}
	c, k, ok := bytes.Cut(b[1:], []byte{0})
	return string(c), string(k), ok && (len(c) > 0 || len(k) == 0)
}

// HoldRange returns the range of the keys that HoldKey makes.
func HoldRange() (start, end []byte) { return []byte{kindHold}, []byte{kindHold + 1} }

const holdFormat = 1

// Values of a record's second byte.
const (
	holdResumed = 1
	holdCopy    = 2
)

// Write returns the write that stores h under HoldKey. The zero Hold removes the record.
func (h Hold) Write(class, key string) Write {
	w := Write{Key: HoldKey(class, key), Delete: h == Hold{}}
	if !w.Delete {
		w.Value = appendUvarints([]byte{holdFormat, 0}, uint64(h.Since), uint64(h.ExpirySet))
	}
	if h.Resumed {
		w.Value[1] = holdResumed
	} else if h.Copy {
		w.Value[1] = holdCopy
	}
	return w
}

// holdUnknown is the Since of a record that cannot be read. It is in the year 9999, so that nothing
// is shifted.
const holdUnknown = 253402214400000

// DecodeHold decodes the value of Hold.Write. A record that it cannot read holds: an operator can
// end a hold, but cannot take back what has run.
func DecodeHold(b []byte) Hold {
	d := decode.Reader{Rest: b}
	d.Format(holdFormat)
	kind := d.Byte()
	h := Hold{Resumed: kind == holdResumed, Copy: kind == holdCopy, Since: int64(d.Uvarint()),
		ExpirySet: int64(d.Uvarint())}
	if d.End("the record of a hold") != nil {
		return Hold{Since: holdUnknown}
	}
	return h
}

// Within returns the hold that is in effect where h is the narrower record.
func (h Hold) Within(wider Hold) Hold {
	if !h.Holds() && !h.Resumed {
		h.Since, h.Resumed = wider.Since, wider.Resumed
	}
	return h
}

// FindHold returns the hold that is in effect for an object. get is Reader.Get.
func FindHold(get func([]byte) ([]byte, bool, error), class, key string) (h Hold, _ error) {
	for _, k := range [...][]byte{HoldKey(class, key), HoldKey(class, ""), HoldKey("", "")} {
		if b, ok, err := get(k); err != nil {
			return Hold{}, err
		} else if ok && h == (Hold{}) {
			h = DecodeHold(b)
		} else if ok {
			h = h.Within(DecodeHold(b))
		}
	}
	return h, nil
}

func describeHold(class, key string) string {
	switch {
	case class == "":
		return "the hold of the shard"
	case key == "":
		return "the hold of class " + class
	}
	return fmt.Sprintf("the hold of %s/%s", class, key)
}
