package process

import (
	"bytes"
	"errors"
	"fmt"
	"os/exec"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// Tick is how long Read and Write wait. The kernel counts it, so it also passes in a test with
// virtual time.
const Tick = 20 * time.Millisecond

// StartTime limits the wait for a child that has just started.
const StartTime = 30 * time.Second

// Errors of a process that has ended. Any other one means a crash.
var (
	ErrKilled = errors.New("its process was killed")
	ErrMemory = errors.New("its process has run out of memory")
)

// Child is a child process. Only Pid and Exited are safe for concurrent use.
type Child struct {
	cmd             *exec.Cmd
	channel, stderr socket
	log             []byte // the end of its standard error

	exited  atomic.Bool
	running sync.Mutex // locked until it has exited. A channel could not cross into virtual time
	ticks   int        // that Read and Write have waited

	guard *guard // nil for a trusted child
}

// Start starts a command, whose descriptor 3 is the other end of Read and Write. It gets input as
// its standard input.
func Start(cmd *exec.Cmd, input []byte) (*Child, error) {
	return start(&Child{cmd: cmd}, input)
}

func start(p *Child, input []byte) (*Child, error) {
	p.channel, p.stderr = none, none
	stdin, err := p.connect()
	defer stdin.close()
	if err == nil {
		err = launch(p)
	}
	p.closeChildEnds()

	for err == nil && len(input) > 0 {
		var count int
		count, err = p.note(stdin.write(input))
		input = input[count:]
		if time.Duration(p.ticks)*Tick > StartTime {
			err = errors.New("it does not read its input")
		}
	}
	if err != nil {
		p.Close()
		return nil, err
	}
	return p, nil
}

// The launcher starts all children from one thread that never ends, because the kernel kills a
// child when its thread does. It also keeps their goroutines out of a test's virtual time, which
// would stand still while one waits for a process.
var launcher = struct {
	sync.Mutex
	requests chan *Child
	results  chan error
}{requests: make(chan *Child), results: make(chan error)}

func init() { go runLauncher() }

func runLauncher() {
	p := <-launcher.requests
	runtime.LockOSThread()
	for ; ; p = <-launcher.requests {
		err := startBound(p.cmd)
		if err == nil {
			// It is free. Lock would make .ci/locks think that this goroutine holds all children's.
			p.running.TryLock()
			go p.awaitExit()
			if p.guard != nil {
				err = p.startGuard()
			}
		}
		launcher.results <- err
	}
}

func launch(p *Child) error {
	launcher.Lock()
	defer launcher.Unlock()
	launcher.requests <- p
	return <-launcher.results
}

func (p *Child) awaitExit() {
	_ = p.cmd.Wait() // explain reads its state
	p.exited.Store(true)
	p.running.Unlock()
}

// Pid returns the child's process ID.
func (p *Child) Pid() int { return p.cmd.Process.Pid }

// Exited reports whether the child has ended.
func (p *Child) Exited() bool { return p.exited.Load() }

// Read blocks its thread, which is cheaper than Go's poller. It returns 0 after a Tick without
// data. An error says why the child has ended.
func (p *Child) Read(b []byte) (int, error) {
	defer p.guard.addWait(p.guard.now())
	return p.note(p.channel.read(b))
}

// Write is the counterpart of Read.
func (p *Child) Write(b []byte) (int, error) {
	defer p.guard.addWait(p.guard.now())
	return p.note(p.channel.write(b))
}

func (p *Child) note(n int, open bool) (int, error) {
	if !open {
		return 0, p.explain()
	} else if n == 0 {
		p.ticks++
		p.readLog()
	}
	return n, nil
}

// maxLog holds the message of a crash, with the native stack that follows it.
const maxLog = 16 << 10

func (p *Child) readLog() {
	var piece [4096]byte
	for range 256 {
		n, _ := p.stderr.read(piece[:])
		if n == 0 {
			break
		}
		p.log = append(p.log[max(len(p.log)-maxLog, 0):], piece[:n]...)
	}
}

// explain returns the error for a child that has closed its end.
func (p *Child) explain() error {
	killed := p.stop()
	if err := p.guard.findVerdict(); err != nil {
		return err
	}
	p.readLog()
	for _, text := range []string{"out of memory", "invalid size", "bad_alloc", "OOM"} {
		if bytes.Contains(p.log, []byte(text)) {
			return ErrMemory
		}
	}
	if killed {
		return ErrKilled
	}
	return fmt.Errorf("its process has ended (%v): %.400s", p.cmd.ProcessState,
		strings.Join(strings.Fields(string(p.log)), " "))
}

// stop ends the child, and reports whether a signal from outside has done so.
func (p *Child) stop() (killed bool) {
	if p.cmd.Process == nil {
		return false
	}
	_ = p.cmd.Process.Kill() // one that is exiting keeps its status
	p.running.Lock()
	defer p.running.Unlock()
	return wasKilled(p.cmd.ProcessState)
}

// Close ends the child, and waits for that.
func (p *Child) Close() {
	p.stop()
	if p.guard != nil {
		_ = p.guard.status.Close() // it may be nil
	}
	p.channel.close()
	p.stderr.close()
	p.channel, p.stderr = none, none
}
