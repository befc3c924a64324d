package grant

import (
	"bytes"
	"errors"

	"github.com/ringfence/ringfence/actor/workers/js/internal/value"
)

// MaxItems bounds value.Size.Items in a value from loaded code. A few megabytes of empty objects
// would otherwise take gigabytes in the node, and then break the isolate of the receiver.
const MaxItems = 1 << 20

var (
	errItems = errors.New("it has more than about a million elements; split it, or send it as " +
		"text or as a stream")
	errStray = errors.New("it has a stub or a body where none can be")
)

// A Value is a value from loaded code that has been encoded and measured.
type Value struct {
	Bytes []byte
	value.Size
}

// ReadPayload returns the value of a tree that may have stubs and bodies, for Seal.OpenValue.
func ReadPayload(tree any) (Value, error) {
	b, err := value.Encode(tree)
	if err != nil {
		return Value{}, err
	}
	size, err := value.Measure(b)
	if err == nil && size.Items > MaxItems {
		err = errItems
	}
	return Value{b, size}, err
}

// ReadValue is ReadPayload for a tree that must be only data.
func ReadValue(tree any) (Value, error) {
	v, err := ReadPayload(tree)
	if err == nil && v.HasBodies {
		err = errStray
	}
	return v, err
}

// ReadThrown returns an encoded exception without the property mark, unless that has a known text.
func ReadThrown(tree any, mark string, known []string) ([]byte, error) {
	v, err := ReadValue(tree)
	if err != nil || !bytes.Contains(v.Bytes, []byte(mark)) {
		return v.Bytes, err
	}
	return value.DropProperty(v.Bytes, mark, known)
}
