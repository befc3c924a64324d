package shard

import (
	"bytes"
	"fmt"

	"github.com/ringfence/ringfence/ring/util/decode"
)

// Hold is the record stored under a [HoldKey]. A held object still serves calls, but none of its
// background work comes due and it does not expire. Times are in Unix milliseconds.
type Hold struct {
	Since   int64 // start of the lost time; 0 if this record holds nothing back
	Resumed bool  // overrides any wider hold
	// ExpirySet is when the object last set its expiry while held. Time lost before then does not
	// affect that expiry.
	ExpirySet int64
	// Copy marks the hold on a copy made by rewind --as. Only a command naming the object ends such
	// a hold, because the copy would repeat its source's work under different idempotency keys.
	Copy bool
}

// Holds reports whether the record holds work back.
func (h Hold) Holds() bool { return h.Since != 0 }

// HoldKey returns the key for an object's hold: kind ‖ class ‖ 0 ‖ key. An empty key selects the
// class's hold, and an empty class and key select the shard's. It is not a [MetaKey], because a
// hold also covers objects that do not exist yet.
func HoldKey(class, key string) []byte { return makeNamed(kindHold, class, key) }

// ParseHoldKey parses a [HoldKey]. ok is false for any other key.
func ParseHoldKey(b []byte) (class, key string, ok bool) {
	if len(b) == 0 || b[0] != kindHold {
		return "", "", false
	}
	c, k, ok := bytes.Cut(b[1:], []byte{0})
	return string(c), string(k), ok && (len(c) > 0 || len(k) == 0)
}

// HoldRange returns the range containing every [HoldKey].
func HoldRange() (start, end []byte) { return []byte{kindHold}, []byte{kindHold + 1} }

const holdFormat = 1

// Values for the second byte of an encoded Hold.
const (
	holdResumed = 1
	holdCopy    = 2
)

// Write returns the write that stores h under its [HoldKey]. The zero Hold deletes the record.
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

// holdUnknown is the Since value for an unreadable record. It lies in the year 9999, so that no
// time counts as lost and nothing is shifted.
const holdUnknown = 253402214400000

// DecodeHold decodes a value produced by [Hold.Write]. An unreadable record is treated as an active
// hold, because an operator can end a hold but cannot undo work that has run.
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

// Within returns the effective hold, given the narrower record h and a wider one.
func (h Hold) Within(wider Hold) Hold {
	if !h.Holds() && !h.Resumed {
		h.Since, h.Resumed = wider.Since, wider.Resumed
	}
	return h
}

// FindHold returns the hold in effect for an object. get behaves like [Reader.Get].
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
