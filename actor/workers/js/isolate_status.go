package js

import (
	"fmt"
	"slices"
	"time"

	"github.com/ringfence/ringfence/actor/workers/program"
)

// holdingTime is the age of a step from which doctor names its instance.
const holdingTime = 3 * time.Second

// findHolder returns the instance whose step has held the isolate for at least d, or nil.
func (iso *isolate) findHolder(d time.Duration) *instance {
	in := iso.stepping.Load()
	if iso.rt.readClock()-time.Duration(iso.steppedAt.Load()) < d {
		return nil
	}
	return in
}

// Isolates returns the state of the isolates. It does not wait for their steps.
func (rt *Runtime) Isolates() program.Isolates {
	s := program.Isolates{Evicted: rt.evicted.Load(),
		WaitSeconds: time.Duration(rt.waited.Load()).Seconds()}
	rt.mu.Lock()
	defer rt.mu.Unlock()
	rt.countLoadedLocked(&s)
	for _, v := range rt.versions {
		if v.loaded != nil {
			continue
		}
		if v.faults.isBreaking() && v.faults.culprit != "" && rt.isKept(v) {
			s.Culprits = append(s.Culprits, v.faults.culprit)
		}
		for _, iso := range v.isolates {
			s.Open++
			if iso.group.apart {
				s.Apart++
			}
			s.Instances += iso.users
			s.LargestBytes = max(s.LargestBytes, iso.readHeap().Used)
			if in := iso.findHolder(holdingTime); in != nil {
				s.Holders = append(s.Holders, fmt.Sprintf("%s of %s", in.name(), v.Worker))
			}
		}
	}
	s.Unsupported = rt.listNotices()
	slices.Sort(s.Culprits)
	slices.Sort(s.Holders)
	s.Culprits, s.Holders = slices.Compact(s.Culprits), slices.Compact(s.Holders)
	return s
}
