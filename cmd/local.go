package cmd

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/ringfence/ringfence/node"
)

// stopGrace is how long a child may take to stop before it is killed. It is longer than the child's
// own limit, so a child normally ends by itself.
const stopGrace = node.DefaultDrainTimeout + stopLimit + 2*time.Second

// local is a cluster of child processes of this binary, each running `node`.
type local struct {
	localOptions
	exe  string
	temp bool     // remove dir when the cluster ends
	all  []*child // the first nodes, and nodes added later
	// exits receives each child that ends. Sends are dropped if it is full, as happens when
	// children are restarted.
	exits chan *child

	mu sync.Mutex // guards log

	begin chan func() // functions to run on the thread that the children are bound to
	over  chan struct{}
}

// child is a node. It may be started several times, each time as a new process. The fields above mu
// do not change.
type child struct {
	number int // from 1
	addrs  nodeAddrs
	dir    string
	tls    string // see localOptions

	mu   sync.Mutex
	run  *process      // the newest process; nil before the first
	used time.Duration // processor time of the processes that have ended
	last string        // the last line on stderr
}

// process is one run of a child. err is set before done is closed.
type process struct {
	cmd  *exec.Cmd
	done chan struct{}
	err  error // nil means exit code 0
}

type localOptions struct {
	nodes    int
	dir      string // empty: a temporary directory
	basePort int    // 0: any free ports
	tls      string // directory with the certificates of all nodes and clients; empty: none
	issue    bool   // make such a directory
	level    string
	flags    []string  // flags of every node, besides its addresses
	env      []string  // added to this process's environment
	web      *webFlags // flags of the port for applications; nil: off
	log      io.Writer // receives the children's stderr, each line with the node's number
}

// startLocal starts the processes. It does not wait until they serve. Unless it returns an error,
// the caller must call stop or kill.
func startLocal(o localOptions) (*local, error) {
	exe, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("this program's own file is not known: %w", err)
	}
	l := &local{
		localOptions: o,
		exe:          exe,
		exits:        make(chan *child, o.nodes),
		begin:        make(chan func()),
		over:         make(chan struct{}),
	}
	addrs, err := localAddrs(o.nodes, o.basePort)
	if err != nil {
		return nil, err
	}
	if o.web != nil {
		if err := addWeb(addrs, o.basePort); err != nil {
			return nil, err
		}
	}
	if err := l.makeDirs(addrs); err != nil {
		return nil, err
	}
	go l.keep()
	for _, c := range l.all {
		if err := l.start(c); err != nil {
			return nil, errors.Join(err, l.stop())
		}
	}
	return l, nil
}

// makeDirs makes a directory for every node. It refuses a directory with a cluster of another size.
func (l *local) makeDirs(addrs []nodeAddrs) error {
	if l.dir == "" {
		dir, err := os.MkdirTemp("", "ringfence-")
		if err != nil {
			return err
		}
		l.dir, l.temp = dir, true
	}
	there, err := filepath.Glob(filepath.Join(l.dir, "node*"))
	if err != nil {
		return err
	}
	if len(there) > 0 && len(there) != l.nodes {
		return fmt.Errorf(
			"directory %s holds a cluster of %d nodes: give --nodes %d, or another directory",
			l.dir, len(there), len(there),
		)
	}
	if l.issue {
		if l.tls, err = issueLocal(filepath.Join(l.dir, "tls")); err != nil {
			return err
		}
	}
	for _, a := range addrs {
		if err := l.add(a); err != nil {
			return err
		}
	}
	return nil
}

// add adds a node and makes its directory.
func (l *local) add(a nodeAddrs) error {
	n := len(l.all) + 1
	c := &child{number: n, addrs: a, dir: filepath.Join(l.dir, "node"+strconv.Itoa(n)), tls: l.tls}
	if err := os.MkdirAll(c.dir, 0o700); err != nil {
		return err
	}
	l.all = append(l.all, c)
	return nil
}

// keep starts the children on one thread, which lives as long as this process. The kernel ends a
// child when the thread that started it ends.
func (l *local) keep() {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	for {
		select {
		case f := <-l.begin:
			f()
		case <-l.over:
			return
		}
	}
}

// start starts a child that is not running. A node that was added later joins the first ones.
func (l *local) start(c *child) error {
	args := []string{
		"node", "--data", c.dir, "--listen", c.addrs.listen, "--gossip", c.addrs.gossip,
		"--http", c.addrs.http, "--log-level", l.level,
	}
	if seeds := l.seeds(c); len(seeds) > 0 {
		args = append(args, "--join", strings.Join(seeds, ","))
		if c.number <= l.nodes {
			args = append(args, "--bootstrap-expect", strconv.Itoa(l.nodes))
		}
	}
	if l.tls != "" {
		args = append(args, "--tls", l.tls)
	}
	if c.addrs.web != "" {
		args = append(args, "--web", c.addrs.web, "--web-loopback")
	}
	if l.web != nil && len(l.web.origins) > 0 {
		args = append(args, "--web-origin", strings.Join(l.web.origins, ","))
	}
	p := &process{cmd: exec.Command(l.exe, append(args, l.flags...)...), done: make(chan struct{})}
	p.cmd.Env = append(append(os.Environ(), tlsEnv+"="), l.env...)
	bindToParent(p.cmd)
	stderr, err := p.cmd.StderrPipe()
	if err != nil {
		return err
	}
	started := make(chan error, 1)
	l.begin <- func() { started <- p.cmd.Start() }
	if err := <-started; err != nil {
		return fmt.Errorf("node %d did not start: %w", c.number, err)
	}
	c.mu.Lock()
	c.run = p
	c.mu.Unlock()
	go func() {
		l.forward(c, stderr)
		p.err = p.cmd.Wait()
		c.ended(p)
		select {
		case l.exits <- c:
		default:
		}
	}()
	return nil
}

// ended adds up the processor time of an ended process, and closes its done channel.
func (c *child) ended(p *process) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.used += p.cmd.ProcessState.UserTime() + p.cmd.ProcessState.SystemTime()
	close(p.done)
}

// now returns the newest process, or nil if none was started.
func (c *child) now() *process {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.run
}

// pid returns the ID of the newest process, or 0 if none was started.
func (c *child) pid() int {
	if p := c.now(); p != nil {
		return p.cmd.Process.Pid
	}
	return 0
}

// alive reports whether the child's process is running.
func (c *child) alive() bool {
	p := c.now()
	if p == nil {
		return false
	}
	select {
	case <-p.done:
		return false
	default:
		return true
	}
}

// seeds returns the gossip addresses of the other first nodes.
func (l *local) seeds(c *child) []string {
	var seeds []string
	for _, other := range l.all[:l.nodes] {
		if other != c {
			seeds = append(seeds, other.addrs.gossip)
		}
	}
	return seeds
}

// forward copies a child's stderr to the log, line by line. It splits lines that are too long.
func (l *local) forward(c *child, r io.Reader) {
	lines := bufio.NewReaderSize(r, 64<<10)
	for {
		line, _, err := lines.ReadLine()
		if err != nil {
			return
		}
		c.mu.Lock()
		c.last = string(line)
		c.mu.Unlock()
		l.say("node %d: %s", c.number, strings.TrimPrefix(string(line), "ringfence: "))
	}
}

func (l *local) say(format string, args ...any) {
	l.mu.Lock()
	defer l.mu.Unlock()
	fmt.Fprintf(l.log, format+"\n", args...)
}

func (c *child) lastLine() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return strings.TrimPrefix(c.last, "ringfence: ")
}

// howEnded returns the reason why the newest process has ended.
func (c *child) howEnded() string {
	how := "it ended by itself"
	if p := c.now(); p != nil && p.err != nil {
		how = p.err.Error()
	}
	if last := c.lastLine(); last != "" {
		how += ": " + last
	}
	return how
}

// servers returns the --listen addresses of all nodes.
func (l *local) servers() []string {
	var all []string
	for _, c := range l.all {
		all = append(all, c.addrs.listen)
	}
	return all
}

// stop ends the children and waits for them. It kills those that still run after stopGrace, or when
// this process gets a second signal to stop. Call it once.
func (l *local) stop() error {
	again, ignore := untilStopped()
	defer ignore()
	ctx, cancel := context.WithTimeout(again, stopGrace)
	defer cancel()
	for _, c := range l.all {
		c.signal(syscall.SIGTERM)
	}
	var failures []error
	for _, c := range l.all {
		p := c.now()
		if p == nil {
			continue
		}
		select {
		case <-p.done:
		case <-ctx.Done():
			if again.Err() == nil {
				failures = append(failures, fmt.Errorf(
					"node %d (pid %d) did not stop within %v and was killed", c.number, c.pid(),
					stopGrace))
			}
			c.signal(syscall.SIGKILL)
			<-p.done
		}
	}
	return errors.Join(append(failures, l.clear())...)
}

// kill ends the children at once. Call it once, instead of stop.
func (l *local) kill() error {
	for _, c := range l.all {
		c.signal(syscall.SIGKILL)
	}
	for _, c := range l.all {
		if p := c.now(); p != nil {
			<-p.done
		}
	}
	return l.clear()
}

// clear stops the starting thread and removes a temporary directory. Call it when no child runs any
// more.
func (l *local) clear() error {
	close(l.over)
	if l.temp {
		return os.RemoveAll(l.dir)
	}
	return nil
}

// signal sends a signal to the newest process. It cannot reach another process that has got the
// same ID later, because os.Process knows when the process has been waited for.
func (c *child) signal(s syscall.Signal) {
	if p := c.now(); p != nil {
		_ = p.cmd.Process.Signal(s) // fails only if the process has ended
	}
}
