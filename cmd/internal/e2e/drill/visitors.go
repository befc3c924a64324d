//go:build linux

package drill

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// visitTime is how long the Worker may fail on a node before doctor shows it.
	visitTime = 45 * time.Second
	// servingTime is how long a node may reach no object before /readyz?serving shows it.
	servingTime = 35 * time.Second
)

// visits knows for how long all requests to the Worker have failed at each web port.
type visits struct {
	mu      sync.Mutex
	failing map[string]failures
}

type failures struct{ first, last time.Time }

func (v *visits) record(port string, err error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if err == nil {
		delete(v.failing, port)
		return
	}

	f := v.failing[port]
	f.last = time.Now()
	if f.first.IsZero() {
		f.first = f.last
	}
	v.failing[port] = f
}

// forget begins the count again, as a node does when it starts.
func (v *visits) forget(port string) { v.record(port, nil) }

func (v *visits) failingFor(port string) time.Duration {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.failing[port].last.Sub(v.failing[port].first)
}

// failingMachines returns those on which the Worker has failed each visit for visitTime.
func (w *world) failingMachines() []*machine {
	return slices.DeleteFunc(w.present(), func(m *machine) bool {
		return !m.Runs() || w.load.visits.failingFor(m.host.Web) < visitTime
	})
}

// checkWorker wants the Worker to answer on each member, after doctor has exited with 0.
func (j *judge) checkWorker(failing []*machine) {
	for _, m := range failing {
		if !j.isMember(m) {
			continue // doctor cannot know it; checkServing keeps its visitors away
		}

		ctx, cancel := context.WithTimeout(context.Background(), callTime)
		err := j.load.visit(ctx, m.host.Web)
		cancel()
		if err != nil {
			j.failf("doctor exits with 0, but the Worker has failed each visit on %v for %v: %v", m,
				j.load.visits.failingFor(m.host.Web).Round(time.Second), err)
		}
	}
}

// checkServing fails if a load balancer keeps sending visitors to a node that reaches no object,
// while another node does. It spares the previous release, whose faults are known.
func (j *judge) checkServing() {
	if j.outage == nil {
		clear(j.useless)
		return
	}

	machines := j.present()
	reaches := make([]bool, len(machines))
	var wg sync.WaitGroup
	for i, m := range machines {
		wg.Go(func() { reaches[i] = j.load.reachesAnObject(m.host.Web) })
	}
	wg.Wait()

	useless := map[*machine]time.Time{}
	for i, m := range machines {
		if reaches[i] || !slices.Contains(reaches, true) || m.Binary != j.cfg.Binary {
			continue
		}
		answer, err := m.probe("readyz?serving")
		if err != nil {
			continue
		}

		useless[m] = cmp.Or(j.useless[m], time.Now())
		if lasted := time.Since(useless[m]); lasted > servingTime {
			j.failf("%v has reached no object for %v, while others do, but passes /readyz?serving: %s",
				m, lasted.Round(time.Second), answer)
		}
	}
	j.useless = useless
}

// reachesAnObject reads an object of each shard through a web port, without the Worker.
func (l *load) reachesAnObject(port string) bool {
	ctx, cancel := context.WithTimeout(context.Background(), callTime/2)
	defer cancel()

	var isReached atomic.Bool
	var wg sync.WaitGroup
	for _, name := range l.maps {
		wg.Go(func() {
			url := "http://" + port + "/v1/objects/Map/" + name + "/Get"
			if _, err := send(ctx, http.MethodPost, url, strings.NewReader("[]")); err == nil {
				isReached.Store(true)
			}
		})
	}
	wg.Wait()
	return isReached.Load()
}
