package day

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/ringfence/ringfence/actor/workers/traffic"
	"github.com/ringfence/ringfence/node/deploy/plan"
)

const (
	// SlotTime is the resolution of the counts. Never change it: slots are stored and sent by
	// their numbers.
	SlotTime = 5 * time.Minute
	// Slots make a day.
	Slots int64 = 288
	// HourSlots make an hour, and WeekSlots a week.
	HourSlots int64 = 12
	WeekSlots       = 7 * Slots

	// maxSlots is how many slots of SlotTime a node keeps, and also how many hourly ones. It leaves
	// room for slots from a wrong clock.
	maxSlots   = Slots + 12
	maxWorkers = 2 * plan.MaxWorkers // in a slot, during which some may be replaced
)

// SlotAt returns the number of the slot that contains t.
func SlotAt(t time.Time) int64 { return t.Unix() / int64(SlotTime/time.Second) }

// Events are those of one Worker, in all its versions.
type Events struct {
	Requests traffic.Counts `json:"requests"`
	// Others are the events of objects, cron triggers and queues. In one sum with the requests, a
	// request that calls an object would count twice.
	Others traffic.Counts `json:"others"`
	// Statuses are those of the requests that came through a web port.
	Statuses traffic.Statuses `json:"statuses,omitempty"`
}

// Add adds other to e.
func (e *Events) Add(other *Events) {
	e.Requests.Add(&other.Requests)
	e.Others.Add(&other.Others)
	e.Statuses = e.Statuses.Plus(other.Statuses)
}

// take returns the events and the latest visits that m has seen since the last call.
func take(m *traffic.Meter) (map[string]Events, iter.Seq[traffic.Visit]) {
	statuses, visits := m.TakeVisits()
	workers := byWorker(m.Take())
	for name, s := range statuses {
		if workers == nil {
			workers = map[string]Events{}
		}
		e := workers[name]
		e.Statuses = s
		workers[name] = e
	}
	return workers, visits
}

// byWorker returns nil if there are no rows.
func byWorker(rows []traffic.Row) (workers map[string]Events) {
	for _, r := range rows {
		if r.Kind == traffic.Workflow { // a pass may take hours, and would hide all other latencies
			continue
		}
		if workers == nil {
			workers = map[string]Events{}
		}
		e := workers[r.Worker]
		if r.Kind == traffic.Request {
			e.Requests.Add(&r.Counts)
		} else {
			e.Others.Add(&r.Counts)
		}
		workers[r.Worker] = e
	}
	return workers
}

type slot struct {
	Number  int64             `json:"number"`
	Written uint64            `json:"written"` // orders the slots by their last change
	Workers map[string]Events `json:"workers"`
}

// history has the slots with events, in no order.
//
// A slot goes only when its place is needed, and then the one that was written longest ago. If
// slots expired by the clock, a clock that is ahead for a moment would erase them all.
type history []slot

// add adds events to a slot, and returns its index.
func (h *history) add(number int64, workers map[string]Events) int {
	at, oldest, written := -1, 0, uint64(0)
	for i, s := range *h {
		if s.Number == number {
			at = i
		}
		if s.Written < (*h)[oldest].Written {
			oldest = i
		}
		written = max(written, s.Written)
	}
	if at < 0 {
		at = oldest
		if int64(len(*h)) < maxSlots {
			at, *h = len(*h), append(*h, slot{})
		}
		(*h)[at] = slot{Number: number}
	}
	s := &(*h)[at]
	s.Written = written + 1
	if s.Workers == nil {
		s.Workers = map[string]Events{}
	}
	for name, e := range workers {
		if sum, known := s.Workers[name]; known || len(s.Workers) < maxWorkers {
			sum.Add(&e)
			s.Workers[name] = sum
		}
	}
	return at
}

// Query asks for a period, in steps. One of over a day has whole hours.
type Query struct {
	Worker string `json:"worker"`           // empty: all
	From   int64  `json:"from"`             // the first slot
	Step   int64  `json:"step"`             // slots
	Length int64  `json:"length,omitempty"` // slots; 0: a day
}

func (q Query) needsHours() bool { return q.Length > Slots }

// Row has the events of one Worker in one step.
type Row struct {
	Worker string `json:"worker"`
	Step   int64  `json:"step"` // from 0
	Events Events `json:"events"`
}

func (h history) list(q Query) []Row {
	sum := sums{}
	for _, s := range h {
		offset := s.Number - q.From
		if offset < 0 || offset >= cmp.Or(q.Length, Slots) {
			continue
		}
		for name, e := range s.Workers {
			if q.Worker == "" || q.Worker == name {
				sum.add(Row{name, offset / q.Step, e})
			}
		}
	}
	return sum.sorted()
}

type rowKey struct {
	worker string
	step   int64
}

type sums map[rowKey]Row

func (s sums) add(r Row) {
	key := rowKey{r.Worker, r.Step}
	earlier := s[key].Events
	r.Events.Add(&earlier)
	s[key] = r
}

func (s sums) sorted() []Row {
	return slices.SortedFunc(maps.Values(s), func(a, b Row) int {
		return cmp.Or(cmp.Compare(a.Worker, b.Worker), cmp.Compare(a.Step, b.Step))
	})
}
