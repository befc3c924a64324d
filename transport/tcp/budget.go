package tcp

import (
	"errors"
	"time"
)

// budget limits the total size of the large bodies that are being read at one time, on all
// connections for calls. Otherwise each connection could make the node reserve memory for the
// largest body and then never send it.
type budget struct {
	// turn holds a value while one connection takes pieces. Otherwise two connections could each
	// have half of what they need and wait for each other.
	turn   chan struct{}
	pieces chan struct{} // holds a value for each piece in use
}

const budgetPiece = 1 << 20

var errBudget = errors.New("tcp: too many large bodies are being sent to this node")

func newBudget(bytes int) *budget {
	return &budget{turn: make(chan struct{}, 1), pieces: make(chan struct{}, bytes/budgetPiece)}
}

// reserve waits until there is room for this many bytes. giveBack frees the room. A size above the
// whole budget counts as the whole budget.
func (b *budget) reserve(bytes int, patience time.Duration) (giveBack func(), err error) {
	late := time.NewTimer(patience)
	defer late.Stop()
	select {
	case b.turn <- struct{}{}:
		defer func() { <-b.turn }()
	case <-late.C:
		return nil, errBudget
	}
	have, want := 0, min((bytes+budgetPiece-1)/budgetPiece, cap(b.pieces))
	giveBack = func() {
		for range have {
			<-b.pieces
		}
	}
	for ; have < want; have++ {
		select {
		case b.pieces <- struct{}{}:
		case <-late.C:
			giveBack()
			return nil, errBudget
		}
	}
	return giveBack, nil
}
