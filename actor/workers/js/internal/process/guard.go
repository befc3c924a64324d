package process

import (
	"errors"
	"os"
	"os/exec"
	"sync/atomic"
	"time"
)

// Usage is what the kernel says of a process.
type Usage struct {
	Private int // bytes that are resident or swapped out, and that no file backs
	Mapped  int // bytes of address space
	Threads int
	IsReady bool // its first thread runs, or waits for a CPU
}

// guard watches a child that may be hostile, by the kernel's figures alone. The node reads from a
// child only during an order, so nothing else would notice what it does in between.
type guard struct {
	status *os.File // nil if the system does not tell a Usage

	limit   atomic.Int64 // of Usage.Private; 0 until the child is limited
	private atomic.Int64 // as last read
	verdict atomic.Pointer[error]

	// worked has the nanoseconds of the orders that have ended, less the clock at the beginning of
	// a running one. So it is negative during an order.
	worked atomic.Int64
	waited time.Duration // in Read and Write
}

// Errors of a child that its guard has ended.
var (
	errRestless = errors.New("its process has worked between its steps")
	errThreads  = errors.New("its process has too many threads")
)

const (
	patrolEvery = 100 * time.Millisecond
	maxThreads  = 64

	// Between orders Go's runtime may finish a garbage collection, and return memory to the system.
	maxIdleCPU    = time.Second
	idleCPUShare  = 50 // a child may always use this fraction of a CPU
	maxIdleGrowth = 32 << 20

	// An order that takes more lowers the child's priority for good. The kernel shares the CPUs
	// among threads, so a few dozen endless loops would otherwise cost the node its leases.
	greedyCPU = 200 * time.Millisecond
)

// StartGuarded is Start for a child that is not trusted. Once it has a Limit, it is killed if it
// exceeds that, or works between its orders.
func StartGuarded(cmd *exec.Cmd, input []byte) (*Child, error) {
	return start(&Child{cmd: cmd, guard: new(guard)}, input)
}

// startGuard runs before the child has its input. A child that has confined itself may be hidden
// from the node.
func (p *Child) startGuard() (err error) {
	if p.guard.status, err = p.openStatus(); p.guard.status != nil {
		go p.patrol()
	}
	return err
}

// Limit lets a guarded child grow by so many bytes.
func (p *Child) Limit(growth int) error {
	g := p.guard
	if g.status == nil {
		return nil
	}
	u, ok := readUsage(g.status)
	if !ok {
		return p.explain()
	}
	g.private.Store(int64(u.Private))
	g.limit.Store(int64(u.Private + growth))
	// The kernel's limit is for what happens between two patrols. Allocators map far more than they
	// touch. A limit of data would miss shared, read-only and stack mappings.
	return p.limitAddresses(u.Mapped + 4*growth + 512<<20)
}

// BeginOrder tells the guard that the child may work until EndOrder. Orders do not nest.
func (p *Child) BeginOrder() { p.guard.worked.Add(-int64(readClock() + clockOffset)) }

// EndOrder ends what BeginOrder has begun.
func (p *Child) EndOrder() { p.guard.worked.Add(int64(readClock() + clockOffset)) }

// clockOffset exceeds any sum of orders, which keeps guard.worked negative during one.
const clockOffset = 1 << 61

// Waited returns how long Read and Write of a guarded child have taken in all.
func (p *Child) Waited() time.Duration { return p.guard.waited }

// Size returns Usage.Private of a guarded child as last measured, or 0 if the system does not tell.
func (p *Child) Size() int { return int(p.guard.private.Load()) }

// Measure updates Size, and kills a guarded child that is beyond a limit. It returns why the guard
// has killed the child, if it has.
func (p *Child) Measure() error {
	g := p.guard
	limit := int(g.limit.Load())
	if limit == 0 {
		return nil
	}

	switch u, ok := readUsage(g.status); {
	case !ok: // it is ending, or has ended its first thread, which would hide its size
		_ = p.cmd.Process.Kill() // one that is exiting keeps its status
	case u.Threads > maxThreads:
		p.condemn(errThreads)
	case u.Private > limit:
		p.condemn(ErrMemory)
	default:
		g.private.Store(int64(u.Private))
	}
	return g.findVerdict()
}

// IsReady returns Usage.IsReady of a guarded child, or false if the system does not tell.
func (p *Child) IsReady() bool {
	u, _ := readUsage(p.guard.status)
	return u.IsReady
}

func (p *Child) condemn(why error) {
	p.guard.verdict.CompareAndSwap(nil, &why)
	_ = p.cmd.Process.Kill() // it may have ended
}

// patrol runs until the child has ended. One that uses no CPU time costs one system call a round.
func (p *Child) patrol() {
	var c conduct
	isDemoted := false
	for !p.Exited() {
		time.Sleep(patrolEvery)
		now := sample{at: readClock(), cpu: p.ReadCPU(),
			worked: time.Duration(p.guard.worked.Load())}
		if now.worked < 0 {
			now.order = now.worked
			now.worked += readClock() + clockOffset
		}
		if now.cpu != c.last.cpu {
			_ = p.Measure()
		}
		now.size = p.Size()

		if p.guard.limit.Load() == 0 { // it is still starting, and has no code
			c = conduct{last: now}
		} else if err := c.judge(now); err != nil {
			p.condemn(err)
		} else if c.orderCPU > greedyCPU && !isDemoted {
			isDemoted = true
			p.demote()
		}
	}
}

// sample has a child's totals at one time.
type sample struct {
	at, cpu, worked time.Duration
	size            int
	order           time.Duration // tells the running order from others; 0 between orders
}

// conduct is what a child has done of late.
type conduct struct {
	last    sample
	debt    time.Duration // CPU time that no order explains
	settled int           // the size after the last order

	orderCPU time.Duration // of the running order, since its first sample
}

// judge takes the next sample, and returns an error if the child must end. An honest child has one
// busy thread, so it uses hardly more CPU time than its orders take.
func (c *conduct) judge(now sample) error {
	worked := now.worked - c.last.worked
	earned := worked + worked/8 + (now.at-c.last.at)/idleCPUShare
	c.debt = max(c.debt+now.cpu-c.last.cpu-earned, 0)
	c.orderCPU += now.cpu - c.last.cpu
	if now.order == 0 || now.order != c.last.order {
		c.orderCPU = 0
	}
	c.last = now
	if worked > 0 || c.settled == 0 {
		c.settled = now.size
	}

	if c.debt > maxIdleCPU || now.size > c.settled+maxIdleGrowth {
		return errRestless
	}
	return nil
}

// The remaining methods do nothing for the nil guard of a trusted child.

func (g *guard) now() time.Duration {
	if g == nil {
		return 0
	}
	return readClock()
}

func (g *guard) addWait(since time.Duration) {
	if g != nil {
		g.waited += min(readClock()-since, 5*Tick) // beyond that, the node itself was stopped
	}
}

func (g *guard) findVerdict() error {
	if g == nil || g.verdict.Load() == nil {
		return nil
	}
	return *g.verdict.Load()
}
