package day

import (
	"reflect"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/traffic"
	"github.com/ringfence/ringfence/transport"
)

// The requests, in msgpack under the names in the tags.
const (
	RequestCount = "workers.count" // batch → nothing
	RequestRead  = "workers.day"   // readRequest → Sum
)

// These also take a readRequest and return a Sum.
const (
	RequestWeek   = "workers.week"
	RequestLatest = "workers.latest"
)

// batch has the events of one slot of a gateway.
type batch struct {
	// Age says how many slots ago they were. The slot's number would depend on the gateway's
	// clock, which nobody checks.
	Age     int64             `json:"age"`
	Workers map[string]Events `json:"workers"`
	Visits  []traffic.Visit   `json:"visits,omitempty"` // the oldest first
}

// Bounds of a batch. They keep one sender from spoiling the sums of all.
const (
	maxName    = 255
	maxSeconds = 1e15
	maxVisit   = 2 << 10 // bytes of text
)

func (b *batch) isValid() bool {
	inRange := func(seconds float64) bool { return seconds >= 0 && seconds < maxSeconds }
	for name, e := range b.Workers {
		if len(name) > maxName || !inRange(e.Requests.Seconds) || !inRange(e.Others.Seconds) {
			return false
		}
	}
	for _, v := range b.Visits {
		if len(v.Worker)+len(v.Version)+len(v.Method)+len(v.Host)+len(v.Path) > maxVisit {
			return false
		}
	}
	return b.Age >= 0 && b.Age < Slots
}

type readRequest struct {
	Query  Query `json:"query"`
	Alone  bool  `json:"alone,omitempty"`  // the node asks no other
	Latest bool  `json:"latest,omitempty"` // it asks for the visits of Query.Worker, not for rows
}

func (r *readRequest) name() string {
	switch {
	case r.Latest:
		return RequestLatest
	case r.Query.needsHours():
		return RequestWeek
	}
	return RequestRead
}

// Sum is the response to a Query.
type Sum struct {
	Rows   []Row    `json:"rows"`   // sorted by Worker and step, without the empty ones
	Silent []string `json:"silent"` // the members whose share is missing

	Visits []traffic.Visit `json:"visits,omitempty"` // the newest first
}

func decode[T any](b []byte) (*T, error) {
	if err := transport.ValidateFor(reflect.TypeFor[T](), false, b); err != nil {
		return nil, err
	}
	v := new(T)
	return v, actor.Unmarshal(b, v)
}
