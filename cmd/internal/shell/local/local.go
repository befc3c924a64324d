package local

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/ringfence/ringfence/node/wiring"
)

// StopLimit is how long a node may take to stop after --drain-timeout. Without a limit, a disk or a
// database that hangs could keep the process alive forever.
const StopLimit = 8 * time.Second

// stopGrace is how long a node may take to stop before it is killed. It is longer than the node's
// own limit, so a node normally ends by itself.
const stopGrace = wiring.DefaultDrainTimeout + StopLimit + 2*time.Second

// Options describe a Cluster.
type Options struct {
	Nodes    int
	Dir      string // empty: a temporary directory
	BasePort int    // 0: any free ports
	TLS      string // directory with the certificates of all nodes and clients; empty: none
	// Issue, if not nil, makes certificates below dir, and returns the value for TLS.
	Issue   func(dir string) (string, error)
	Level   string    // --log-level
	Flags   []string  // further flags of every node
	Env     []string  // added to this process's environment
	Web     bool      // open the web ports
	Backup  bool      // back up into Dir
	Origins []string  // --web-origin
	Log     io.Writer // receives the nodes' stderr, each line with the node's number

	FirstFlags []string // further flags of the first node
}

// Cluster is a cluster of child processes of this binary, each running `node`.
type Cluster struct {
	Options
	All []*Node // the first nodes, and nodes added later
	// Exits receives each node that ends. Sends are dropped if it is full, as happens when nodes
	// are restarted.
	Exits chan *Node

	exe  string
	temp bool       // remove Dir when the cluster ends
	mu   sync.Mutex // guards Log
}

// Start is New, and then starts the nodes. It does not wait until they serve.
func Start(o Options) (*Cluster, error) {
	l, err := New(o)
	if err != nil {
		return nil, err
	}
	for _, n := range l.All {
		if err := l.Start(n); err != nil {
			return nil, errors.Join(err, l.Stop(context.Background()))
		}
	}
	return l, nil
}

// New gives each node its addresses and its directory. It refuses a directory with a cluster of
// another size. Unless it returns an error, the caller must call Stop or Kill, once.
func New(o Options) (*Cluster, error) {
	exe, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("cannot find this program's executable: %w", err)
	}
	l := &Cluster{Options: o, exe: exe, Exits: make(chan *Node, o.Nodes)}
	addrs, err := Ports(o.Nodes, o.BasePort, o.Web)
	if err != nil {
		return nil, err
	}
	if l.temp = l.Dir == ""; l.temp {
		if l.Dir, err = os.MkdirTemp("", "ringfence-"); err != nil {
			return nil, err
		}
	}
	there, err := filepath.Glob(filepath.Join(l.Dir, "node*"))
	if err != nil {
		return nil, err
	}
	if len(there) > 0 && len(there) != l.Nodes {
		return nil, fmt.Errorf(
			"directory %s holds a cluster of %d nodes: "+
				"pass --nodes %d, or choose another directory",
			l.Dir, len(there), len(there))
	}
	if l.Issue != nil {
		if l.TLS, err = l.Issue(filepath.Join(l.Dir, "tls")); err != nil {
			return nil, err
		}
	}
	for _, a := range addrs {
		if _, err := l.add(a); err != nil {
			return nil, err
		}
	}
	return l, nil
}

// Add adds a node on free ports. When it is started, it joins the first nodes.
func (l *Cluster) Add() (*Node, error) {
	addrs, err := FreeAddrs(1)
	if err != nil {
		return nil, err
	}
	return l.add(addrs[0])
}

func (l *Cluster) add(a Addrs) (*Node, error) {
	i := len(l.All) + 1
	n := &Node{Number: i, Addrs: a, Dir: filepath.Join(l.Dir, "node"+strconv.Itoa(i)), TLS: l.TLS}
	if err := os.MkdirAll(n.Dir, 0o700); err != nil {
		return nil, err
	}
	l.All = append(l.All, n)
	return n, nil
}

// Start starts a node that is not running.
func (l *Cluster) Start(n *Node) error { return l.StartWith(n, l.Command(n), nil) }

// Command returns the command that runs a node.
func (l *Cluster) Command(n *Node) *exec.Cmd {
	args := n.Args(n.Dir, l.Level, l.Origins)
	var seeds []string
	for _, other := range l.All[:l.Nodes] {
		if other != n {
			seeds = append(seeds, other.Gossip)
		}
	}
	if len(seeds) > 0 {
		args = append(args, "--join", strings.Join(seeds, ","))
		if n.Number <= l.Nodes {
			args = append(args, "--bootstrap-expect", strconv.Itoa(l.Nodes))
		}
	}
	if l.TLS != "" {
		args = append(args, "--tls", l.TLS)
	}
	if l.Backup {
		args = append(args, "--backup", filepath.Join(l.Dir, "backup"))
	}
	if n.Number == 1 {
		args = append(args, l.FirstFlags...)
	}
	c := Command(l.exe, append(args, l.Flags...)...)
	c.Env = append(c.Env, l.Env...)
	return c
}

// StartWith starts a node with the result of Command. For stdout, see StartProcess.
func (l *Cluster) StartWith(n *Node, c *exec.Cmd, stdout func(line string)) error {
	p, err := StartProcess(c, stdout, func(line string) {
		line = strings.TrimPrefix(strings.TrimRight(line, "\r\n"), "ringfence: ")
		n.mu.Lock()
		n.last = line
		n.mu.Unlock()
		l.Logf("node %d: %s", n.Number, line)
	})
	if err != nil {
		return fmt.Errorf("cannot start node %d: %w", n.Number, err)
	}
	n.mu.Lock()
	n.runs = append(n.runs, p)
	n.mu.Unlock()
	go func() {
		<-p.Done
		select {
		case l.Exits <- n:
		default:
		}
	}()
	return nil
}

// Logf writes a line to Log, between those of the nodes.
func (l *Cluster) Logf(format string, args ...any) {
	l.mu.Lock()
	defer l.mu.Unlock()
	fmt.Fprintf(l.Log, format+"\n", args...)
}

// Servers returns the --listen addresses of all nodes.
func (l *Cluster) Servers() []string {
	var all []string
	for _, n := range l.All {
		all = append(all, n.Listen)
	}
	return all
}

// CPU returns the CPU time of all processes of the cluster, including those that have ended. Only
// Linux reports that of a running process.
func (l *Cluster) CPU() (sum time.Duration, err error) {
	for _, n := range l.All {
		n.mu.Lock()
		runs := n.runs
		n.mu.Unlock()
		for _, p := range runs {
			used, err := p.cpu()
			if err != nil {
				return 0, err
			}
			sum += used
		}
	}
	return sum, nil
}

// Stop ends the nodes and waits for them. It kills those that still run when hurry ends, or after
// stopGrace. Only the latter is an error.
func (l *Cluster) Stop(hurry context.Context) error {
	ctx, cancel := context.WithTimeout(hurry, stopGrace)
	defer cancel()
	for _, n := range l.All {
		n.Signal(syscall.SIGTERM)
	}
	var failures []error
	for _, n := range l.All {
		if p := n.Process(); p != nil && p.WaitOrKill(ctx) && hurry.Err() == nil {
			failures = append(failures, fmt.Errorf(
				"node %d (pid %d) did not stop within %v and was killed", n.Number, n.PID(),
				stopGrace))
		}
	}
	return errors.Join(append(failures, l.Kill())...)
}

// Kill ends the nodes at once, and removes a temporary directory.
func (l *Cluster) Kill() error {
	for _, n := range l.All {
		n.Signal(syscall.SIGKILL) // all first, so that none sees the others die
	}
	for _, n := range l.All {
		n.Kill()
	}
	if l.temp {
		return os.RemoveAll(l.Dir)
	}
	return nil
}
