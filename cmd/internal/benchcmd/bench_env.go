package benchcmd

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringfence/ringfence/bench"
	"github.com/ringfence/ringfence/bench/suite"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
	"github.com/ringfence/ringfence/cmd/internal/shell/system"
	"github.com/ringfence/ringfence/node/admin"
	"github.com/ringfence/ringfence/node/health"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/transport/client"
	"github.com/ringfence/ringfence/transport/client/inner"
)

// benchEnv is the environment of a workload, and what must be closed after it.
type benchEnv struct {
	suite.Env
	cl *client.Client
	l  *local.Cluster // nil if the cluster was running already

	collector *http.Server // nil without --traces
}

// openBench connects to the cluster. With --start, it starts the cluster first.
func openBench(ctx context.Context, a *shell.App, f *benchFlags, w suite.Workload) (*benchEnv,
	error) {
	e := &benchEnv{}
	e.Conns, e.Metrics = f.conns, e.nodeMetrics
	servers, dir := f.Servers, ""
	if f.starts() {
		if err := e.startNodes(ctx, a, f, w); err != nil {
			return nil, errors.Join(err, e.close())
		}
		servers, dir = e.l.Servers(), e.l.Dir
	} else if f.faultCmd != "" {
		e.Nodes = &commandNodes{command: f.faultCmd, log: a.Err}
	}
	dialCtx, cancel := context.WithTimeout(ctx, f.Timeout)
	defer cancel()
	var err error
	opts := client.Options{Timeout: f.Timeout, ConnsPerNode: f.conns, TLS: f.TLS}
	if f.starts() {
		e.cl, err = shell.DialServers(dialCtx, servers, opts)
	} else {
		e.cl, err = f.Connect(dialCtx, opts)
		servers = f.Servers
	}
	if err != nil {
		return nil, errors.Join(err, e.close())
	}
	e.Cluster, e.Servers = e.cl, servers
	if e.Machine, err = bench.ThisMachine(dir); err != nil {
		return nil, errors.Join(err, e.close())
	}
	if !f.starts() {
		if err := e.meetNodes(ctx, servers); err != nil {
			return nil, errors.Join(err, e.close())
		}
	}
	// The node would ignore a mistyped field, and the run would measure something else.
	if m := f.method; m != nil && m.Arg != nil {
		if err := admin.CheckArgument(ctx, e.cl, m.Class, m.Name, m.Arg); err != nil {
			return nil, errors.Join(err, e.close())
		}
	}
	if a.OnTerminal() {
		e.OnProgress = func(p bench.Progress) { showBenchProgress(w.Name, p) }
	}
	return e, nil
}

// startNodes starts a cluster and waits until it serves.
func (e *benchEnv) startNodes(ctx context.Context, a *shell.App, f *benchFlags,
	w suite.Workload) error {
	o := local.Options{Nodes: f.start, TLS: f.TLS, Level: a.Level, Log: a.Err, Env: w.NodeEnv,
		Flags: slices.Clone(w.NodeFlags), Web: w.Web, Backup: f.backup}
	if w.Web {
		o.Flags = append(o.Flags, "--web-bench")
	}
	if w.Faults && a.Level == "warn" {
		o.Level = "error" // The faults make the nodes warn, as expected.
	}
	if f.shards > 0 {
		o.Flags = append(o.Flags, "--shards", strconv.Itoa(f.shards))
	}
	if f.traces > 0 {
		env, err := e.startCollector(f.traces)
		if err != nil {
			return err
		}
		o.Env = slices.Concat(o.Env, env)
	}
	l, err := local.Start(o)
	if err != nil {
		return err
	}
	e.l, e.Started, e.Nodes = l, f.start, &processNodes{l}
	if w.Web {
		for _, c := range l.All {
			e.Web = append(e.Web, c.Web)
		}
	}
	if _, err := l.CPU(); err == nil {
		e.CPU = l.CPU
	}
	if _, err := l.WaitServing(ctx); err != nil {
		e.l = nil
		return errors.Join(err, l.Kill())
	}
	return nil
}

// meetNodes finds all nodes of a running cluster, and checks whether their metrics can be read.
func (e *benchEnv) meetNodes(ctx context.Context, servers []string) error {
	s, err := shell.StatusFrom(ctx, e.cl, servers)
	if err != nil {
		return err
	}
	e.Servers = nil
	for _, n := range s.Nodes {
		if n.State == "up" {
			e.Servers = append(e.Servers, n.Addr)
		}
	}
	if c, ok := e.Nodes.(*commandNodes); ok {
		c.addrs = e.Servers
	}
	if _, err := e.nodesCPU(); err == nil {
		e.CPU = e.nodesCPU
	}
	return nil
}

// nodesCPU returns the CPU time of all nodes, from their metrics.
func (e *benchEnv) nodesCPU() (sum time.Duration, err error) {
	for _, addr := range e.Servers {
		ctx, cancel := context.WithTimeout(context.Background(), shell.DialTimeout)
		m, err := e.nodeMetrics(ctx, addr)
		cancel()
		if err != nil {
			return 0, err
		}
		sum += time.Duration(m["process_cpu_seconds_total"] * float64(time.Second))
	}
	return sum, nil
}

// checkBackup fails if the backup has not kept up. Its cost would look smaller than it is.
func (e *benchEnv) checkBackup(ctx context.Context) error {
	s, err := shell.StatusFrom(ctx, e.cl, e.Servers)
	if err != nil {
		return err
	}
	if b := s.Backup; b != nil && (b.Gaps > 0 || b.AgeSeconds > 5*b.EverySeconds) {
		return fmt.Errorf("the backup has not kept up: it has %d gaps, and %s", b.Gaps,
			health.BackupAge(b))
	}
	return nil
}

func (e *benchEnv) close() error {
	if e.collector != nil {
		defer e.collector.Close()
	}
	if e.cl != nil {
		e.cl.Close()
	}
	if e.l != nil {
		return e.l.Kill() // This removes its data, too.
	}
	return nil
}

func (e *benchEnv) nodeMetrics(ctx context.Context, listen string) (map[string]float64, error) {
	return ReadMetrics(ctx, e.cl, listen)
}

// ReadMetrics reads a node's metrics that have no labels. It asks the node for their address: two
// ports after --listen there may be another program.
func ReadMetrics(ctx context.Context, cl *client.Client, listen string) (map[string]float64,
	error) {
	self, err := ops.At(cl, listen).Self(ctx)
	if err != nil {
		return nil, err
	}
	if inner.Of(cl).Relayed() { // the address would be silent, or belong to another host
		return nil, errors.New("its --http port is not reachable from here; " +
			"run this workload inside the cluster's network")
	}
	if self.HTTPURL == "" {
		return nil, errors.New("it serves no metrics; start it with --http")
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, self.HTTPURL+"/metrics", nil)
	if err != nil {
		return nil, err
	}
	resp, err := shell.AnyCertificate().Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s: %s", req.URL, resp.Status)
	}
	all := map[string]float64{}
	lines := bufio.NewScanner(resp.Body)
	for lines.Scan() {
		name, value, ok := strings.Cut(lines.Text(), " ")
		if v, err := strconv.ParseFloat(value, 64); ok && err == nil {
			all[name] = v
		}
	}
	return all, lines.Err()
}

// processNodes controls the processes of a cluster that this command started.
type processNodes struct{ l *local.Cluster }

func (p *processNodes) Addrs() []string {
	var all []string
	for _, c := range p.l.All {
		if c.Alive() {
			all = append(all, c.Listen)
		}
	}
	return all
}

func (p *processNodes) Fault(ctx context.Context, f suite.Fault, addr string) error {
	for _, c := range p.l.All {
		if c.Listen == addr {
			return p.fault(ctx, f, c)
		}
	}
	return fmt.Errorf("no node was started at %s", addr)
}

func (p *processNodes) fault(ctx context.Context, f suite.Fault, c *local.Node) error {
	if f == suite.Start {
		if c.Alive() {
			return fmt.Errorf("node %d is already running", c.Number)
		}
		return p.l.Start(c)
	}
	if !c.Alive() {
		return fmt.Errorf("node %d has ended: %s", c.Number, c.HowEnded())
	}
	switch f {
	case suite.Pause:
		c.Signal(local.PauseSignal)
	case suite.Resume:
		c.Signal(local.ResumeSignal)
	case suite.Kill:
		c.Kill()
	case suite.Stop:
		return c.Stop(ctx)
	default:
		return fmt.Errorf("unknown fault %q", f)
	}
	return nil
}

func (p *processNodes) Add(context.Context) (string, error) {
	n, err := p.l.Add()
	if err != nil {
		return "", err
	}
	return n.Listen, p.l.Start(n)
}

// commandNodes controls nodes elsewhere, through the user's --fault-cmd.
type commandNodes struct {
	command string
	addrs   []string
	gone    map[string]bool
	log     interface{ Write([]byte) (int, error) }
}

func (n *commandNodes) Addrs() []string {
	var all []string
	for _, a := range n.addrs {
		if !n.gone[a] {
			all = append(all, a)
		}
	}
	return all
}

func (n *commandNodes) Fault(ctx context.Context, f suite.Fault, addr string) error {
	if _, err := n.run(ctx, string(f), addr); err != nil {
		return err
	}
	if n.gone == nil {
		n.gone = map[string]bool{}
	}
	switch f {
	case suite.Kill, suite.Stop:
		n.gone[addr] = true
	case suite.Start:
		delete(n.gone, addr)
	}
	return nil
}

func (n *commandNodes) Add(ctx context.Context) (string, error) {
	out, err := n.run(ctx, "add", "")
	if err != nil {
		return "", err
	}
	addr := strings.TrimSpace(out)
	if addr == "" || strings.ContainsAny(addr, " \n") {
		return "", fmt.Errorf(
			"--fault-cmd printed %q for add: want the new node's --listen address", out)
	}
	n.addrs = append(n.addrs, addr)
	return addr, nil
}

func (n *commandNodes) run(ctx context.Context, fault, addr string) (string, error) {
	c := system.ShellCommand(ctx, n.command)
	c.Env = append(os.Environ(), "RINGFENCE_FAULT="+fault, "RINGFENCE_NODE="+addr)
	c.Stderr = n.log
	out, err := c.Output()
	if err != nil {
		return "", fmt.Errorf("--fault-cmd failed to %s: %w",
			strings.TrimSpace(fault+" node "+addr), err)
	}
	return string(out), nil
}
