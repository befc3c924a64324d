package day

import (
	"iter"
	"maps"
	"slices"

	"github.com/ringfence/ringfence/actor/workers/traffic"
)

// latest has the last visits of each Worker, in the order of their arrival.
type latest map[string][]traffic.Visit

func (l latest) add(visits iter.Seq[traffic.Visit]) {
	for v := range visits {
		kept := l[v.Worker]
		if kept == nil && len(l) >= maxWorkers {
			delete(l, l.findQuietest())
		}
		if len(kept) == traffic.MaxVisits {
			kept = slices.Delete(kept, 0, 1)
		}
		l[v.Worker] = append(kept, v)
	}
}

// findQuietest returns the Worker whose last visit is the oldest.
func (l latest) findQuietest() string {
	return slices.MinFunc(slices.Collect(maps.Values(l)), func(a, b []traffic.Visit) int {
		return a[len(a)-1].At.Compare(b[len(b)-1].At)
	})[0].Worker
}

// selectNewest sorts visits, the newest first, and returns as many as are shown.
func selectNewest(visits []traffic.Visit) []traffic.Visit {
	slices.SortFunc(visits, func(a, b traffic.Visit) int { return b.At.Compare(a.At) })
	return visits[:min(len(visits), traffic.MaxVisits)]
}
