package actortest

import (
	"errors"
	"testing"

	"github.com/ringfence/ringfence/store/shard"
)

// TestEndedLeaseReadsNothing: an event that has passed its check may stand still while the object
// moves. On a node it then gets an error, and never what the next owner has written.
func TestEndedLeaseReadsNothing(t *testing.T) {
	l := &lease{s: &theShard{data: newState()}}
	l.s.data.apply(shard.Write{Key: []byte("k"), Value: []byte("of the next owner")})
	l.end("the test moved it")
	_, found, getErr := l.Get([]byte("k"))
	scanErr := l.Scan(nil, nil, false, func(_, _ []byte) bool { found = true; return true })
	for _, err := range []error{getErr, scanErr} {
		if _, moved := errors.AsType[*shard.MovedError](err); !moved || found {
			t.Errorf("found %v, %v", found, err)
		}
	}
}
