package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strconv"
	"time"

	"github.com/ringfence/ringfence/node/deploy"
)

// newWorkers is the number of Workers whose isolates give an average.
const newWorkers = 10

// smallWorker leaves only the cost of the engine and the runtime.
const smallWorker = `export default { fetch: () => new Response() }`

// measureNewIsolates returns the CPU time and the private memory of a new isolate. Both include the
// node's share, and that of the deployment.
func measureNewIsolates(ctx context.Context, o *options, e env) ([]computed, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*startTime+installTime)
	defer cancel()
	p := project{name: "small", code: []byte(smallWorker)}
	u, err := p.bundle(ctx, e)
	if err != nil {
		return nil, err
	}
	ms, mib := map[string]float64{}, map[string]float64{}
	for _, engine := range o.engines {
		if engine == onWorkerd { // it cannot load a Worker later
			continue
		}
		// The first isolate is left out, because it pays for what a node does only once.
		s, err := p.serve(ctx, e, engine, *u)
		if err == nil {
			ms[engine], mib[engine], err = s.addIsolates(ctx, *u)
			err = errors.Join(err, s.close())
		}
		if err != nil {
			return nil, fmt.Errorf("cannot measure new isolates on %s: %w", engine, err)
		}
	}
	return []computed{newComputed("a new isolate, with its deployment and first request", ms),
		{Work: "its private memory, in MiB", QuickJSMiB: mib[onQuickJS], V8MiB: mib[onV8]}}, nil
}

func (s *engineServer) addIsolates(ctx context.Context, u deploy.Upload) (ms, mib float64,
	_ error) {
	before, err := s.readUsage()
	if err != nil {
		return 0, 0, err
	}
	for i := range newWorkers {
		u.Worker = fmt.Sprint("small", i)
		if err := s.deploy(ctx, u); err != nil {
			return 0, 0, err
		}
	}
	after, err := s.readUsage()
	if err != nil {
		return 0, 0, err
	}
	added := float64(after.isolates - before.isolates)
	if added < newWorkers {
		return 0, 0, fmt.Errorf("%d new Workers have only %v isolates", newWorkers, added)
	}
	return 1000 * (after.cpu - before.cpu).Seconds() / added,
		float64(after.memory-before.memory) / (1 << 20) / added, nil
}

// usage is that of a node with its children.
type usage struct {
	cpu              time.Duration
	memory, isolates int
}

var isolatesLine = regexp.MustCompile(`(?m)^ringfence_workers_isolates (\d+)$`)

func (s *engineServer) readUsage() (u usage, _ error) {
	r, err := s.client.Get("http://" + s.node.http[0] + "/metrics")
	if err != nil {
		return u, err
	}
	defer r.Body.Close()
	metrics, err := io.ReadAll(r.Body)
	m := isolatesLine.FindSubmatch(metrics)
	if m == nil {
		return u, errors.Join(errors.New("the metrics lack the number of isolates"), err)
	}
	u.isolates, _ = strconv.Atoi(string(m[1])) // digits
	if u.cpu, err = s.cpu(); err != nil {
		return u, err
	}
	u.memory, err = readPrivateMemory(s.processes[0].cmd.Process.Pid)
	return u, err
}
