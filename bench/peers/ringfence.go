package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/bench"
	"github.com/ringfence/ringfence/bench/suite"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/deploy/plan"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/freeport"
	"github.com/ringfence/ringfence/transport/client"
)

// Systems that run Ringfence.
const (
	ringfenceName = "ringfence"
	releaseName   = "last-release"
	oneNodeName   = "ringfence-1-node"
)

// leastShards gives two shards to each of three nodes.
const leastShards = 6

func ringfenceSystem() *system {
	return &system{
		name: ringfenceName, nodes: 3, conns: 1, copies: 3, synced: 2,
		settings: fmt.Sprintf(
			"3 nodes, 3 copies, %d shards; each batch fsynced by a majority before its reply; "+
				"clock leases; --tls, but plain HTTP on the web port; all else by default",
			ring.DefaultShards,
		),
		start: startRingfence,
		does: map[string][]string{
			"hot": {""}, "spread": {""}, "http": {""}, "js": {""}, "lone": {""},
			"lone-spread": {""}, "fresh": {""}, "read": {""}, "echo": {""},
			"sql": {""}, "sql-read": {""}, "room": {""}, "steps": {""},
			"sql-scan": {""}, "sql-index": {""}, "sql-many": {""}, "sql-many-cold": {""},
			"js-lone": {""}, "js-room": {""}, minuteWorkload: {""},
		},
	}
}

// releaseSystem runs in the same rounds, because figures of another day describe another machine.
func releaseSystem() *system {
	s := ringfenceSystem()
	s.name = releaseName
	s.settings = "as ringfence, but with its own default number of shards"
	s.start = func(ctx context.Context, e env) (cluster, error) {
		e.shards = 0
		return startRingfence(ctx, e)
	}
	return s
}

// oneNodeSystem is what setup makes of one server. Like workerd, it keeps one copy.
func oneNodeSystem() *system {
	s := &system{name: oneNodeName, nodes: 1, conns: 1, copies: 1, synced: 1,
		does: map[string][]string{}}
	s.settings = fmt.Sprintf("1 node, 1 copy, %d shards and --tls, as after setup, but plain "+
		"HTTP on the web port", ring.DefaultShards)
	for _, name := range oneNodeWorkloads {
		s.does[name] = []string{""}
	}
	s.start = func(ctx context.Context, e env) (cluster, error) {
		e.shards = 0
		return startRingfenceNodes(ctx, e, 1)
	}
	return s
}

type ringfence struct {
	processes
	env    env
	args   [][]string // of each node
	listen []string
	cl     *client.Client
	web    []string
	http   []string
	rooms  int // number of drives with a room
	// worker is the client of workerd, at the first node. It is nil before the deployment.
	worker *workerd
}

func startRingfence(ctx context.Context, e env) (cluster, error) {
	r, err := startRingfenceNodes(ctx, e, 3)
	if err != nil {
		return nil, err
	}
	return r, nil
}

// startRingfenceNodes starts n nodes with --tls, as setup does. Their web ports serve plain HTTP,
// like the other systems.
func startRingfenceNodes(ctx context.Context, e env, n int) (_ *ringfence, err error) {
	if err := (build{path: e.binary}).issueCertificates(ctx, e.dir); err != nil {
		return nil, err
	}

	listen, gossip := make([]string, n), make([]string, n)
	http, web := make([]string, n), make([]string, n)
	for i := range n {
		for _, a := range []*string{&listen[i], &gossip[i], &http[i], &web[i]} {
			if *a, err = freeport.Addr(); err != nil {
				return nil, err
			}
		}
	}
	r := &ringfence{env: e, listen: listen, web: web, http: http}
	defer func() {
		if err != nil {
			err = errors.Join(err, r.close())
		}
	}()
	for i := range n {
		args := []string{
			"node", "--data", filepath.Join(e.dir, strconv.Itoa(i+1)), "--listen", listen[i],
			"--gossip", gossip[i], "--http", http[i], "--web", web[i], "--web-open",
			"--web-bench", "--workers", "--join",
			strings.Join(gossip, ","), "--bootstrap-expect", strconv.Itoa(n),
			"--tls", filepath.Join(e.dir, certificate),
		}
		if e.shards != 0 {
			args = append(args, "--shards", strconv.Itoa(e.shards))
		}
		if e.nodeJS != "" {
			args = append(args, "--nodejs", e.nodeJS)
		}
		r.args = append(r.args, args)
	}
	return r, r.launch(ctx)
}

// launch starts the nodes, and waits until they serve.
func (r *ringfence) launch(ctx context.Context) (err error) {
	for i, args := range r.args {
		p, err := r.env.family.start("ringfence node "+strconv.Itoa(i+1), "serving at", r.env.log,
			r.env.binary, args...)
		if err != nil {
			return err
		}
		r.processes = append(r.processes, p)
	}
	for _, p := range r.processes {
		if _, err := p.waitReady(ctx); err != nil {
			return err
		}
	}

	r.cl, err = client.Dial(ctx, r.listen,
		&client.Options{TLS: filepath.Join(r.env.dir, adminCertificate)})
	return err
}

// restart kills the nodes, and starts them with their data.
func (r *ringfence) restart(ctx context.Context) error {
	r.kill()
	if err := r.close(); err != nil {
		return err
	}
	r.processes = nil
	r.cl = nil

	if err := r.launch(ctx); err != nil {
		return err
	}
	return again(ctx, func(ctx context.Context) error {
		s, err := ops.At(r.cl, r.listen...).Status(ctx)
		if err == nil && s.Unowned > 0 {
			err = fmt.Errorf("%d shards have no owner", s.Unowned)
		}
		return err
	})
}

func (r *ringfence) open(ctx context.Context, w *workload, _ string) (bench.Target, error) {
	switch {
	case w.isJS():
		if err := r.deploy(ctx); err != nil {
			return nil, err
		}
		return r.worker.openTarget(ctx, w, r.restart)
	case w.op == say:
		r.rooms++
		key := fmt.Sprint("room", r.rooms)
		return openRoom(ctx, w.load.Objects,
			func(ctx context.Context, text string) error {
				return r.cl.Object("BenchRoom", key).Call(ctx, "Say", text, nil)
			},
			overWebSocket(func(i int) string {
				return "ws://" + r.web[i%len(r.web)] + "/v1/objects/BenchRoom/" + key + "/"
			}))
	case w.op == steps:
		return suite.NewRuns(r.cl, w.load)
	case w.name == "http":
		return suite.NewHTTPCounters(r.web, "Counter", w.load)
	}
	mode := map[op]suite.Mode{increment: suite.Increment, read: suite.Get, echo: suite.Echo}[w.op]
	return suite.NewCounters(ctx, r.cl, "Counter", mode, w.load)
}

// deploy gives the cluster the Worker that workerd runs.
func (r *ringfence) deploy(ctx context.Context) error {
	if r.worker != nil {
		return nil
	}
	classes := []string{"Counter", "Room", "Row", "Orders"}
	_, err := deploy.Deploy(ctx, r.cl, &deploy.Upload{Worker: "peers", Code: workerJS,
		Bindings: map[string]string{"counters": "Counter", "rooms": "Room", "rows": "Row",
			"orders": "Orders"},
		Migrations: []plan.Migration{{Tag: "v1", New: classes}},
		Exports:    program.Exports{Classes: classes, Handlers: []string{"fetch"}},
	}, deploy.Options{By: "peers"})
	if err == nil {
		r.worker = newWorkerd(r.web[0])
	}
	return err
}

func (r *ringfence) close() error {
	if r.worker != nil {
		r.worker.client.CloseIdleConnections()
	}
	if r.cl != nil {
		r.cl.Close()
	}
	r.end()
	return nil
}
