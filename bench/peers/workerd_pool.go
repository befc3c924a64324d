package main

import (
	"context"
	"fmt"
	"path/filepath"

	"github.com/ringfence/ringfence/bench"
)

// workerdPool is several processes of workerd, among which the callers divide the objects. One
// process has one thread for objects, which also waits for the disk, so it cannot fill a machine.
type workerdPool struct {
	*workerd // the client of the running processes
	env      env
	clients  map[int]*workerd // by the number of processes; each knows what its objects hold
}

func startWorkerdPool(ctx context.Context, e env) (cluster, error) {
	p := &workerdPool{workerd: newWorkerd(), env: e, clients: map[int]*workerd{}}
	_, err := installWorkerd(ctx, e)
	return p, err
}

// resize replaces the processes, even if their number stays. Otherwise they would close the idle
// databases of one workload while the next is measured.
func (p *workerdPool) resize(ctx context.Context, n int) error {
	ctx, cancel := context.WithTimeout(ctx, startTime)
	defer cancel()
	p.kill()
	p.client.CloseIdleConnections()

	if p.clients[n] == nil {
		p.clients[n] = newWorkerd()
	}
	p.workerd = p.clients[n]
	p.processes = nil
	p.addrs = nil

	for i := range n {
		e := p.env
		e.dir = filepath.Join(e.dir, fmt.Sprintf("%d-of-%d", i+1, n))
		w, err := serveInWorkerd(ctx, e, workerdConfig, workerJS)
		if err != nil {
			return err
		}
		w.client.CloseIdleConnections()
		p.processes = append(p.processes, w.processes...)
		p.addrs = append(p.addrs, w.addrs...)
	}
	return nil
}

func (p *workerdPool) open(ctx context.Context, w *workload, _ string) (bench.Target, error) {
	return p.openTarget(ctx, w, func(ctx context.Context) error {
		return p.resize(ctx, len(p.processes))
	})
}
