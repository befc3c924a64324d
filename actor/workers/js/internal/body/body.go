package body

import (
	"context"
	"errors"
	"io"
	"sync"

	"github.com/ringfence/ringfence/actor/workers/js/internal/budget"
)

// A body reads one window ahead. The window grows while the source fills it, so a quiet stream
// needs little memory, and a fast one few system calls.
const (
	firstWindow = 1 << 10
	tightWindow = 16 << 10 // the largest while the budget is under pressure
	maxWindow   = 256 << 10
	// maxPiece is the most that Take returns.
	maxPiece = 1 << 20
)

// ErrLength says that a source has not kept to its declared length.
var ErrLength = errors.New("the body does not have its declared length")

// Body is a source of bytes with one consumer. Other goroutines may call ReadAhead.
type Body struct {
	life    context.Context
	source  io.Reader
	length  int64
	budget  *budget.Budget
	account budget.Account
	scratch []byte // only fill uses it

	mu       sync.Mutex // only the budget is locked under it
	gathered []byte
	lent     []byte // the consumer reads from it; it and gathered take turns
	rest     []byte // the part of lent that Take has not returned
	end      error
	window   int
	read     int64 // from the source
	wanted   int64 // fill reads up to here, even beyond the window
	flowing  bool  // Take was called
	cutting  bool  // GatherPiece was called
	slow     bool  // NoteSlow was called for this piece
	cut      int64 // bytes that Cut has returned
	filling  bool
	changed  chan struct{} // closed at the next change; nil if nobody waits
	news     chan struct{}
}

// New returns the body of a source, whose length is negative if it is unknown. When life ends, the
// body fails with its cause and releases its memory.
func New(life context.Context, memory *budget.Budget, source io.Reader, length int64) *Body {
	b := &Body{life: life, source: source, length: length, budget: memory, window: firstWindow,
		account: memory.Account(budget.Bodies), news: make(chan struct{}, 1)}
	context.AfterFunc(life, func() {
		b.account.Close()
		b.mu.Lock()
		defer b.mu.Unlock()
		if b.end == nil || len(b.gathered)+len(b.rest) > 0 {
			b.end = context.Cause(life)
		}
		b.gathered, b.lent, b.rest = nil, nil, nil
		b.announce()
	})
	return b
}

// Length returns the declared length.
func (b *Body) Length() int64 { return b.length }

// CountRead returns how many bytes the source has given.
func (b *Body) CountRead() int64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.read
}

// News returns a channel that gets a value when Take may have more.
func (b *Body) News() chan struct{} { return b.news }

// Take returns the bytes that have arrived, without waiting. They are valid until the next call.
// io.EOF may come with the last piece; any other error comes after it.
func (b *Body) Take() (piece []byte, end error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.rest) == 0 {
		if cap(b.lent) > 2*b.window {
			b.account.Release(cap(b.lent))
			b.lent = nil
		}
		b.gathered, b.lent, b.rest = b.lent[:0], b.gathered, b.gathered
	}
	n := min(len(b.rest), maxPiece)
	piece, b.rest, b.flowing = b.rest[:n:n], b.rest[n:], true
	b.startFill()
	if len(b.rest)+len(b.gathered) > 0 || n > 0 && b.end != io.EOF {
		return piece, nil
	}
	return piece, b.end
}

// Next is Take, but waits for a piece or the end.
func (b *Body) Next(ctx context.Context) ([]byte, error) {
	for {
		if piece, end := b.Take(); len(piece) > 0 || end != nil {
			return piece, end
		}
		select {
		case <-b.news:
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}

// Prefetch begins to read the first n bytes of the source and its end, whether the consumer takes
// them or not.
func (b *Body) Prefetch(n int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.wanted = max(b.wanted, n+1)
	b.startFill()
}

// ReadAhead is Prefetch, but waits. It returns nil if the source has more than n bytes, and
// otherwise its end.
func (b *Body) ReadAhead(ctx context.Context, n int64) error {
	b.Prefetch(n)
	b.mu.Lock()
	defer b.mu.Unlock()
	for b.read <= n && b.end == nil {
		if b.changed == nil {
			b.changed = make(chan struct{})
		}
		changed := b.changed
		b.mu.Unlock()
		select {
		case <-changed:
		case <-ctx.Done():
		}
		err := context.Cause(ctx) // an event's context takes a lock that must come before ours
		b.mu.Lock()
		if err != nil {
			return err
		}
	}
	if b.read > n {
		return nil
	}
	return b.end
}

// Progress returns how many bytes have arrived, and a channel that is closed when that may have
// changed. The channel is nil once the source has ended.
func (b *Body) Progress() (arrived int64, changed <-chan struct{}) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.end != nil {
		return b.read, nil
	}

	if b.changed == nil {
		b.changed = make(chan struct{})
	}
	return b.read, b.changed
}

// Whole returns the whole body without taking it. It returns nil unless all has arrived and nothing
// was taken.
func (b *Body) Whole() []byte {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch {
	case b.end != io.EOF || b.flowing:
		return nil
	case b.gathered == nil:
		return []byte{}
	}
	return b.gathered
}

// announce, needsMore and startFill must be called with the lock held.
func (b *Body) announce() {
	if b.changed != nil {
		close(b.changed)
		b.changed = nil
	}
	select {
	case b.news <- struct{}{}:
	default:
	}
}

func (b *Body) needsMore() bool {
	return b.end == nil && (b.read < b.wanted || b.flowing && len(b.gathered) < b.window)
}

func (b *Body) startFill() {
	if !b.filling && b.needsMore() {
		b.filling = true
		go b.fill()
	}
}

func (b *Body) fill() {
	b.mu.Lock()
	defer b.mu.Unlock()
	for b.needsMore() {
		err := b.readOnce()
		if b.end == nil {
			b.end = err
		}
		b.announce()
	}
	b.filling = false
}

// readOnce and makeRoom release the lock while they wait.
func (b *Body) readOnce() error {
	if len(b.scratch) < b.window || b.slow && len(b.scratch) > b.window {
		b.account.Release(len(b.scratch))
		b.account.Add(b.window)
		b.scratch = make([]byte, b.window)
	}
	room := b.scratch
	if b.read >= b.wanted {
		room = room[len(b.gathered):]
	} else if b.cutting {
		room = room[:min(int64(len(room)), b.wanted-b.read)]
	}
	b.mu.Unlock()
	n, err := b.source.Read(room)
	b.mu.Lock()
	if err != nil && b.life.Err() != nil {
		return context.Cause(b.life)
	}
	read := b.read + int64(n)
	if b.length >= 0 && (read > b.length || err == io.EOF && read < b.length) {
		return ErrLength
	}
	if err := b.makeRoom(n); err != nil || b.end != nil {
		return err
	}
	b.gathered, b.read = append(b.gathered, room[:n]...), read
	if len(b.gathered) >= b.window && b.mayWiden() {
		b.window *= 4
	}
	return err
}

func (b *Body) mayWiden() bool {
	limit := maxWindow
	if b.read < maxPiece { // a stream that is cancelled early has made little in vain
		limit /= 4
	}
	return b.window < tightWindow || b.window < limit && !b.slow && b.budget.Excess() <= 0
}

// makeRoom grows gathered for n more bytes. A window is never refused: that would break a stream
// which has begun.
func (b *Body) makeRoom(n int) error {
	need := len(b.gathered) + n
	if need <= cap(b.gathered) {
		return nil
	}
	size := b.window
	if need <= size {
		b.account.Add(size)
	} else {
		length := b.length - b.cut
		if b.cutting && length >= 0 {
			length = max(min(length, b.wanted-b.cut), int64(need))
		}
		size = capacityFor(need, length, b.wanted-b.cut)
		if b.slow && need < maxPiece {
			size = min(size, need+need/4)
		}
		b.mu.Unlock()
		err := b.account.Wait(b.life, size)
		b.mu.Lock()
		if err != nil {
			return err
		}
	}
	b.account.Release(cap(b.gathered))
	b.gathered = append(make([]byte, 0, size), b.gathered...)
	return nil
}

// capacityFor returns the size of a buffer that must hold need bytes. It reaches a declared length
// in few steps, so bodies that wait for memory hold little of it, and cannot starve each other. It
// does not begin there, or a client could reserve memory by declaring a length.
func capacityFor(need int, length, wanted int64) int {
	if length < 0 || length > wanted {
		return need + need/2
	}
	for length/16 >= int64(need) {
		length /= 16
	}
	return int(length)
}
