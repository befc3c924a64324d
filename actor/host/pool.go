package host

import (
	"github.com/ringfence/ringfence/actor/host/tenure"
)

// job is an activation with an event to run, or else a delivery of messages.
type job struct {
	errand *errand
	a      *tenure.Activation
	r      *run
}

// freeWorkers is how many idle goroutines are kept. A goroutine that has run an event already has
// the stack that the next event needs.
const freeWorkers = 128

func (h *Host) spawn(a *tenure.Activation, r *run) { job{a: a, r: r}.assign(h) }

// assign gives j to an idle worker, or to a new one.
func (j job) assign(h *Host) {
	select {
	case h.jobs <- j:
	default:
		go h.worker(j)
	}
}

func (h *Host) worker(j job) {
	for {
		if e := j.errand; e != nil {
			e.by.carry(&e.Delivery)
		} else {
			j.r.s.serve(j.a, j.r)
		}
		j = job{} // an idle goroutine must not keep the last event in memory
		if h.free.Add(1) > freeWorkers {
			h.free.Add(-1)
			return
		}
		select {
		case j = <-h.jobs:
			h.free.Add(-1)
		case <-h.stop:
			h.free.Add(-1)
			return
		}
	}
}
