package pace

import (
	"bytes"

	"github.com/ringfence/ringfence/ring"
)

const (
	// maxPartial bounds the memory for the unfinished appends of one node.
	maxPartial = 2 * maxBacklog
	// pieceCost is what keeping a piece takes besides its data.
	pieceCost = 128
	// An append up to joinBytes gets its memory with the first piece, so each byte is copied once.
	// A larger one gets it as its pieces come: they may never do so.
	joinBytes = 3 << 20
)

// Assembler joins the pieces from one node. The zero value is ready.
type Assembler struct {
	groups map[ring.GroupID]*partial
	bytes  uint64
}

type partial struct {
	id, have uint64
	pieces   [][]byte
	whole    []byte // takes the place of pieces, up to joinBytes
	idle     bool   // no piece has come since the last Sweep
}

// Add returns the append that p completes, or nil. If p is all of it, the result is p.Data, and
// else it belongs to the caller. Add does not keep p.Data. An append that lacks a piece is dropped,
// as a network may do.
func (a *Assembler) Add(p Piece) []byte {
	size := uint64(len(p.Data))
	if p.Offset == 0 {
		a.drop(p.Group)
		if size == p.Total {
			return p.Data
		}
		if a.groups == nil {
			a.groups = map[ring.GroupID]*partial{}
		}
		a.groups[p.Group] = &partial{id: p.ID}
		if p.Total <= joinBytes && a.bytes+p.Total <= maxPartial/2 {
			a.groups[p.Group].whole = make([]byte, 0, p.Total)
			a.bytes += p.Total
		}
	}
	switch w := a.groups[p.Group]; {
	case w == nil || w.id != p.ID || w.have != p.Offset:
	case w.whole != nil && p.Total != uint64(cap(w.whole)):
		a.drop(p.Group)
	case w.whole != nil:
		w.whole, w.have, w.idle = append(w.whole, p.Data...), w.have+size, false
		if w.have == p.Total {
			a.drop(p.Group)
			return w.whole
		}
	case w.have+size == p.Total:
		a.drop(p.Group)
		return bytes.Join(append(w.pieces, p.Data), nil)
	case a.bytes+size > maxPartial:
		a.drop(p.Group)
	default:
		w.pieces, w.have, w.idle = append(w.pieces, bytes.Clone(p.Data)), w.have+size, false
		a.bytes += size + pieceCost
	}
	return nil
}

func (a *Assembler) drop(g ring.GroupID) {
	if w := a.groups[g]; w != nil {
		a.bytes -= max(w.have, uint64(cap(w.whole))) + pieceCost*uint64(len(w.pieces))
		delete(a.groups, g)
	}
}

// Sweep drops the appends that have got no piece since the last call. It reports whether any
// remain.
func (a *Assembler) Sweep() bool {
	for g, w := range a.groups {
		if w.idle {
			a.drop(g)
		}
		w.idle = true
	}
	return len(a.groups) > 0
}
