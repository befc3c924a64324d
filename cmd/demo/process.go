package demo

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

	"github.com/ringfence/ringfence/transport/freeport"
)

// cluster has the processes of a demonstration: three from the start, and a fourth for later.
type cluster struct {
	exe, level string
	dir        string
	all        []*member
	log        io.Writer
	bound      *syscall.SysProcAttr
	bind       func(*exec.Cmd)

	begin chan func() // functions for the thread that the children are bound to, see local.keep
	over  chan struct{}
}

// member is a node that may be started more than once, each time as a new process. Only the
// goroutine of the story uses it.
type member struct {
	number int
	addrs  addresses
	dir    string
	expect int // value of --bootstrap-expect; 0: the node joins
	run    *process
	id     string // as status shows it
}

// addresses has the addresses of a node.
type addresses struct{ listen, gossip string }

// process is one process.
type process struct {
	cmd  *exec.Cmd
	in   io.WriteCloser
	done chan struct{} // closed when the process has ended and Wait has returned

	mu    sync.Mutex
	lines []string // the newest keptLines lines of its stdout
	last  string   // the last line of its stderr
	fresh chan struct{}
}

// keptLines bounds the lines that are kept of a process's stdout.
const keptLines = 256

func newCluster(o *Options) (*cluster, error) {
	exe, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("this program's own file is not known: %w", err)
	}
	dir, err := os.MkdirTemp("", "ringfence-demo-")
	if err != nil {
		return nil, err
	}
	d := &cluster{
		exe:   exe,
		level: o.Level,
		dir:   dir,
		log:   o.Log,
		bound: o.Bound,
		bind:  o.Bind,
		begin: make(chan func()),
		over:  make(chan struct{}),
	}
	for i := range 4 {
		n := &member{number: i + 1, dir: filepath.Join(dir, "node"+strconv.Itoa(i+1)), expect: 3}
		if i == 3 {
			n.expect = 0
		}
		for _, a := range []*string{&n.addrs.listen, &n.addrs.gossip} {
			if *a, err = freeport.Addr(); err != nil {
				return nil, errors.Join(err, os.RemoveAll(dir))
			}
		}
		d.all = append(d.all, n)
	}
	go func() {
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		for {
			select {
			case f := <-d.begin:
				f()
			case <-d.over:
				return
			}
		}
	}()
	return d, nil
}

// start starts a node's process. It does not wait until the node serves.
func (d *cluster) start(n *member) error {
	var seeds []string
	for _, other := range d.all[:3] {
		if other != n {
			seeds = append(seeds, other.addrs.gossip)
		}
	}
	args := []string{
		"node", "--data", n.dir, "--listen", n.addrs.listen, "--gossip", n.addrs.gossip,
		"--http", "off", "--join", strings.Join(seeds, ","), "--log-level", d.level,
		"--control-stdin",
	}
	if n.expect > 0 {
		args = append(args, "--bootstrap-expect", strconv.Itoa(n.expect))
	}
	r := &process{
		cmd:   exec.Command(d.exe, args...),
		done:  make(chan struct{}),
		fresh: make(chan struct{}),
	}
	r.cmd.SysProcAttr = d.bound
	r.cmd.Env = append(os.Environ(), "RINGFENCE_TLS=") // these nodes encrypt nothing
	if d.bind != nil {
		d.bind(r.cmd)
	}
	in, err := r.cmd.StdinPipe()
	if err != nil {
		return err
	}
	r.in = in
	out, err := r.cmd.StdoutPipe()
	if err != nil {
		return err
	}
	stderr, err := r.cmd.StderrPipe()
	if err != nil {
		return err
	}
	started := make(chan error, 1)
	d.begin <- func() { started <- r.cmd.Start() }
	if err := <-started; err != nil {
		return fmt.Errorf("node %d did not start: %w", n.number, err)
	}
	n.run = r
	var readers sync.WaitGroup
	readers.Go(func() { r.read(out, r.note) })
	readers.Go(func() {
		r.read(stderr, func(line string) {
			r.mu.Lock()
			r.last = line
			r.mu.Unlock()
			fmt.Fprintf(d.log, "node %d: %s\n", n.number, strings.TrimPrefix(line, "ringfence: "))
		})
	})
	go func() {
		readers.Wait()
		_ = r.cmd.Wait()
		close(r.done)
	}()
	return nil
}

// read passes lines to take until r ends. It splits a line that is too long.
func (*process) read(r io.Reader, take func(string)) {
	lines := bufio.NewReaderSize(r, 64<<10)
	for {
		line, _, err := lines.ReadLine()
		if err != nil {
			return
		}
		take(string(line))
	}
}

func (r *process) note(line string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.lines) == keptLines {
		r.lines = append(r.lines[:0], r.lines[1:]...)
	}
	r.lines = append(r.lines, line)
	close(r.fresh)
	r.fresh = make(chan struct{})
}

// await waits for a line that begins with prefix, and returns the rest of it.
func (n *member) await(ctx context.Context, prefix string) (string, error) {
	r := n.run
	for {
		r.mu.Lock()
		lines, fresh := r.lines, r.fresh
		for _, line := range lines {
			if rest, ok := strings.CutPrefix(line, prefix); ok {
				r.mu.Unlock()
				return rest, nil
			}
		}
		r.mu.Unlock()
		select {
		case <-fresh:
		case <-r.done:
			return "", fmt.Errorf("node %d ended (%v) before it said %q: %s", n.number,
				r.cmd.ProcessState, prefix, r.lastLine())
		case <-ctx.Done():
			return "", fmt.Errorf("node %d did not say %q: %w", n.number, prefix, ctx.Err())
		}
	}
}

func (r *process) lastLine() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.last
}

// tell gives a node's process an order and waits for the answer. Give each order only once per
// process.
func (n *member) tell(ctx context.Context, order string) error {
	if _, err := io.WriteString(n.run.in, order+"\n"); err != nil {
		return fmt.Errorf("node %d does not take orders: %w", n.number, err)
	}
	_, err := n.await(ctx, "control: "+order)
	return err
}

// kill kills a node's process and waits for its end.
func (n *member) kill() error {
	if err := n.run.cmd.Process.Signal(syscall.SIGKILL); err != nil {
		return fmt.Errorf("node %d was gone before it was killed: %w", n.number, err)
	}
	<-n.run.done
	return nil
}

func (n *member) pid() int { return n.run.cmd.Process.Pid }

// alive reports whether the node's process runs.
func (n *member) alive() bool {
	if n.run == nil {
		return false
	}
	select {
	case <-n.run.done:
		return false
	default:
		return true
	}
}

// grace is how long the nodes may take to stop. They all stop at once, so there is no node left to
// which they could hand over shards.
const grace = 3 * time.Second

// stop ends all processes, and kills those that still run after grace. It removes the directory
// unless keep is set.
func (d *cluster) stop(keep bool) error {
	ctx, cancel := context.WithTimeout(context.Background(), grace)
	defer cancel()
	for _, n := range d.all {
		if n.alive() {
			_ = n.run.cmd.Process.Signal(syscall.SIGTERM)
		}
	}
	for _, n := range d.all {
		if n.run == nil {
			continue
		}
		select {
		case <-n.run.done:
		case <-ctx.Done():
			_ = n.run.cmd.Process.Kill()
			<-n.run.done
		}
		_ = n.run.in.Close()
	}
	close(d.over)
	if keep {
		return nil
	}
	return errors.Join(os.RemoveAll(d.dir))
}
