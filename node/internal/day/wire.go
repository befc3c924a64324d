package day

import (
	"reflect"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/transport"
)

// The requests, in msgpack under the names in the tags. Nodes before 0.4.0 refuse them.
const (
	RequestCount = "workers.count" // batch → nothing
	RequestRead  = "workers.day"   // readRequest → Sum
)

// batch has the events of one slot of a gateway.
type batch struct {
	// Age says how many slots ago they were. The slot's number would depend on the gateway's
	// clock, which nobody checks.
	Age     int64             `json:"age"`
	Workers map[string]Events `json:"workers"`
}

// Bounds of a batch. They keep one sender from spoiling the sums of all.
const (
	maxName    = 255
	maxSeconds = 1e15
)

func (b *batch) isValid() bool {
	inRange := func(seconds float64) bool { return seconds >= 0 && seconds < maxSeconds }
	for name, e := range b.Workers {
		if len(name) > maxName || !inRange(e.Requests.Seconds) || !inRange(e.Others.Seconds) {
			return false
		}
	}
	return b.Age >= 0 && b.Age < Slots
}

type readRequest struct {
	Query Query `json:"query"`
	Alone bool  `json:"alone,omitempty"` // the node asks no other
}

// Sum is the response to a Query.
type Sum struct {
	Rows   []Row    `json:"rows"`   // sorted by Worker and step, without the empty ones
	Silent []string `json:"silent"` // the members whose share is missing
}

func decode[T any](b []byte) (*T, error) {
	if err := transport.ValidateFor(reflect.TypeFor[T](), false, b); err != nil {
		return nil, err
	}
	v := new(T)
	return v, actor.Unmarshal(b, v)
}
