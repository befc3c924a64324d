package client

import (
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/ringfence/ringfence/ring"
)

// pathTable remembers how members were reached. It is safe for concurrent use, and its zero value
// is ready.
type pathTable struct {
	mu       sync.Mutex
	answered map[string]ring.NodeID // the last node to answer at an address
	detours  map[member]*detour
	best     string // the entrance of the last detour, if that has worked
}

// detour stands for a member whose advertised address is in doubt.
type detour struct {
	needless context.Context // ends when the member has answered there, or has left it
	end      context.CancelFunc
	dials    int  // in progress; guarded by pathTable.mu
	worked   bool // guarded by pathTable.mu
}

// note records which node answers at an address; 0 means that this is unknown.
func (p *pathTable) note(addr string, n ring.NodeID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.answered == nil {
		p.answered = make(map[string]ring.NodeID)
	}
	p.answered[addr] = n
}

// answeredAt reports whether n was the last to answer at an address. 0 stands for any node.
func (p *pathTable) answeredAt(addr string, n ring.NodeID) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	last := p.answered[addr]
	return last != 0 && (n == 0 || n == last)
}

// keep forgets the addresses for which ok returns false.
func (p *pathTable) keep(ok func(addr string) bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	maps.DeleteFunc(p.answered, func(addr string, _ ring.NodeID) bool { return !ok(addr) })
}

// entrances returns the addresses at which a detour around another one can begin: the one that has
// worked last, others at which a node has answered, and the remaining seeds.
func (p *pathTable) entrances(seeds []string, around string) []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	var known, untried []string
	for addr, n := range p.answered {
		if n != 0 && addr != around {
			known = append(known, addr)
		}
	}
	for _, addr := range seeds {
		if p.answered[addr] == 0 && addr != around {
			untried = append(untried, addr)
		}
	}
	shuffle(known)
	shuffle(untried)
	if i := slices.Index(known, p.best); i > 0 {
		known[0], known[i] = known[i], known[0]
	}
	return append(known, untried...)
}

// enter returns the detour of a member, for a dial. exit must follow.
func (p *pathTable) enter(m member) (d *detour, isNew bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if d = p.detours[m]; d == nil {
		d, isNew = new(detour), true
		d.needless, d.end = context.WithCancel(context.Background())
		if p.detours == nil {
			p.detours = make(map[member]*detour)
		}
		p.detours[m] = d
	}
	d.dials++
	return d, isNew
}

func (p *pathTable) exit(d *detour) {
	p.mu.Lock()
	defer p.mu.Unlock()
	d.dials--
}

// noteDetour records the result of a detour that began at an entrance.
func (p *pathTable) noteDetour(d *detour, entrance string, worked bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.best = ""
	if worked {
		d.worked, p.best = true, entrance
	}
}

// worked reports whether a detour has led to the member.
func (p *pathTable) worked(m member) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	d := p.detours[m]
	return d != nil && d.worked
}

// outside reports whether a detour has led to any member.
func (p *pathTable) outside() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, d := range p.detours {
		if d.worked {
			return true
		}
	}
	return false
}

// dropUnused forgets a detour that has never worked and that nobody tries, and reports whether it
// did.
func (p *pathTable) dropUnused(m member) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if d := p.detours[m]; d.worked || d.dials > 0 {
		return false
	}
	delete(p.detours, m)
	return true
}

func (p *pathTable) drop(m member) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.detours, m)
}
