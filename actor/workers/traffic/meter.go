package traffic

import (
	"slices"
	"sync"
	"time"

	"github.com/ringfence/ringfence/actor/workers/program"
)

const (
	// window is how far Recent looks back. Totals would compare the first minutes of a new version
	// with weeks of the old one.
	window   = 5 * time.Minute
	slots    = 10
	slotTime = window / slots
	// maxRetired bounds the versions that no longer run but still have counts. Without it, a series
	// of deployments would inflate the metrics.
	maxRetired = 16
	// fewVersions is enough for 32 Workers. Each version makes over a hundred series.
	fewVersions = 96
)

// Meter counts the events of one process. It is safe for concurrent use, and its zero value is
// ready.
type Meter struct {
	mu       sync.Mutex // nothing is locked under it
	versions map[versionKey]*version
	visits   map[string]*visits // by Worker
	outcomes map[*program.Program]periods
	lmtp     periods
}

// versionKey is not the Program, because a new secret makes a new Program of the same version.
type versionKey struct{ worker, id string }

type version struct {
	running   bool
	hasEvents bool
	removed   bool      // see Forget
	born      time.Time // slots count from here, on the monotonic clock
	used      time.Time // when it last had an event, or was retired
	series    [len(kinds)]series
}

type series struct {
	total   Counts
	untaken Counts
	recent  [slots]slot
}

type slot struct {
	number int64
	counts Counts
}

func (v *version) slotAt(now time.Time) int64 { return int64(max(now.Sub(v.born), 0) / slotTime) }

// Count counts an event that has just ended.
func (m *Meter) Count(p *program.Program, kind string, took time.Duration, failed bool) {
	c := Counts{Events: 1, Seconds: took.Seconds()}
	bucket, _ := slices.BinarySearch(bounds[:], took)
	c.Buckets[bucket] = 1
	if failed {
		c.Errors = 1
	}
	m.add(p, kind, &c)
}

// CountLateError counts the failure of an event that Count has taken for a success.
func (m *Meter) CountLateError(p *program.Program, kind string) {
	m.add(p, kind, &Counts{Errors: 1})
}

func (m *Meter) add(p *program.Program, kind string, c *Counts) {
	now, k := time.Now(), slices.Index(kinds[:], kind)
	m.mu.Lock()
	defer m.mu.Unlock()
	v := m.useVersion(p, now)
	v.hasEvents = true
	s, number := &v.series[k], v.slotAt(now)
	current := &s.recent[number%slots]
	if current.number < number {
		*current = slot{number: number}
	}
	current.counts.Add(c)
	s.untaken.Add(c)
	s.total.Add(c)
}

func (m *Meter) useVersion(p *program.Program, now time.Time) *version {
	key := versionKey{p.Worker, p.Version}
	v := m.versions[key]
	if v == nil {
		if m.versions == nil {
			m.versions = map[versionKey]*version{}
		}
		v = &version{born: now}
		m.versions[key] = v
	}
	v.used = now
	return v
}

// Keep names the running versions. Their totals exist from now on, so that a rate sees the first
// error. Other versions stay for a while, so that the reason for a rollback can still be seen.
func (m *Meter) Keep(programs []*program.Program) {
	now := time.Now()
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, v := range m.versions {
		if v.running {
			v.running, v.used = false, now
		}
	}
	for _, p := range programs {
		v := m.useVersion(p, now)
		if v.removed {
			*v = version{born: now, used: now}
		}
		v.running = true
	}
	m.keepOutcomes(programs)
	m.dropRetired(now)
}

// Forget hides the counts of a removed Worker. The entries stay until they are dropped as retired,
// or its last events would make new ones.
func (m *Meter) Forget(worker string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.visits, worker)
	for key, v := range m.versions {
		v.removed = v.removed || key.worker == worker
	}
}

func (m *Meter) dropRetired(now time.Time) {
	var retired []versionKey
	for key, v := range m.versions {
		if !v.running {
			retired = append(retired, key)
		}
	}
	slices.SortFunc(retired, func(a, b versionKey) int {
		return m.versions[b].used.Compare(m.versions[a].used)
	})
	for i, key := range retired {
		if i >= maxRetired || now.Sub(m.versions[key].used) > window {
			delete(m.versions, key)
		}
	}
}

// Totals returns a row for each version and kind, in no order. Of many versions, it leaves out those
// that have had no event.
func (m *Meter) Totals() (rows []Row) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.dropRetired(time.Now())
	for key, v := range m.versions {
		if v.removed || !v.hasEvents && len(m.versions) > fewVersions {
			continue
		}
		for k, kind := range kinds {
			rows = append(rows, Row{key.worker, key.id, kind, v.series[k].total})
		}
	}
	return rows
}

// Take returns the events since its last call, in no order. It leaves out empty rows.
func (m *Meter) Take() (rows []Row) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for key, v := range m.versions {
		for k, kind := range kinds {
			if c := &v.series[k].untaken; !v.removed && c.Events+c.Errors > 0 {
				rows = append(rows, Row{key.worker, key.id, kind, *c})
				*c = Counts{}
			}
		}
	}
	return rows
}

// Recent returns the events of about the last five minutes, in no order. It leaves out empty rows.
func (m *Meter) Recent() (rows []Row) {
	now := time.Now()
	m.mu.Lock()
	defer m.mu.Unlock()
	m.dropRetired(now)
	for key, v := range m.versions {
		if v.removed || !v.hasEvents {
			continue
		}
		oldest := v.slotAt(now) - slots + 1
		for k, kind := range kinds {
			var sum Counts
			for i := range slots {
				if s := &v.series[k].recent[i]; s.number >= oldest {
					sum.Add(&s.counts)
				}
			}
			if sum.Events+sum.Errors > 0 {
				rows = append(rows, Row{key.worker, key.id, kind, sum})
			}
		}
	}
	return rows
}
