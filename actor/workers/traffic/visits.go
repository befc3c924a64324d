package traffic

import (
	"iter"
	"maps"
	"slices"
	"time"
)

const (
	// MaxVisits is how many of a Worker's latest requests are kept.
	MaxVisits = 50
	// StatusLeft stands for a request whose client left before the response, as in nginx.
	StatusLeft = 499
	// maxStatuses bounds the memory of Statuses: a proxy passes on whatever it gets.
	maxStatuses = 24
)

// Visit is a request that came through a web port. Its texts are cut and redacted, and it has no
// query, header or body.
type Visit struct {
	At      time.Time     `json:"at"`
	Worker  string        `json:"worker"`
	Version string        `json:"version"`
	Method  string        `json:"method"`
	Host    string        `json:"host"`
	Path    string        `json:"path"`
	Status  int           `json:"status"`
	Took    time.Duration `json:"took_ns"` // until the response began
}

// A Visitor describes a request that has ended. Redacting costs more than all other bookkeeping of
// a request, so a Meter asks only for those that are still the latest when they are taken.
type Visitor interface{ Visit() Visit }

// Statuses counts responses by their status. Those that find no room count under their first digit.
type Statuses map[int]uint64

// Plus returns the sum of s and other, and changes neither.
func (s Statuses) Plus(other Statuses) Statuses {
	if len(other) == 0 {
		return s
	}

	sum := Statuses{}
	maps.Copy(sum, s)
	for _, status := range slices.Sorted(maps.Keys(other)) {
		sum.add(status, other[status])
	}
	return sum
}

func (s Statuses) add(status int, n uint64) {
	if len(s) >= maxStatuses && s[status] == 0 {
		status = classOf(status)
	}
	s[status] += n
}

func classOf(status int) int {
	if status >= 100 {
		return min(status/100, 9)
	}
	return max(min(status, 9), 0) // it is a class already
}

// visits are those of one Worker since they were last taken.
type visits struct {
	statuses Statuses
	count    int
	latest   [MaxVisits]Visitor // a ring
}

// NoteVisit notes the response to a request that came through a web port.
func (m *Meter) NoteVisit(worker string, status int, from Visitor) {
	m.mu.Lock()
	defer m.mu.Unlock()

	v := m.visits[worker]
	if v == nil {
		if m.visits == nil {
			m.visits = map[string]*visits{}
		}
		v = &visits{statuses: Statuses{}}
		m.visits[worker] = v
	}
	v.statuses.add(status, 1)
	v.latest[v.count%MaxVisits] = from
	v.count++
}

// TakeVisits returns what was noted since its last call: the statuses by Worker, and the latest
// visits of each Worker, the oldest first.
func (m *Meter) TakeVisits() (statuses map[string]Statuses, latest iter.Seq[Visit]) {
	m.mu.Lock()
	taken := m.visits
	m.visits = nil
	m.mu.Unlock()

	statuses = map[string]Statuses{}
	for worker, v := range taken {
		statuses[worker] = v.statuses
	}
	return statuses, func(yield func(Visit) bool) {
		for _, v := range taken {
			for i := max(v.count-MaxVisits, 0); i < v.count; i++ {
				if !yield(v.latest[i%MaxVisits].Visit()) {
					return
				}
			}
		}
	}
}
