package ledger

import (
	"cmp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/store/shard"
)

// Kind is the origin of an idempotency key. A key pushes out only keys of its own kind.
// Otherwise an audience that leaves, or a page that polls, would cost a buyer's retry its reply.
type Kind uint8

const (
	Chosen Kind = iota
	Script
	Close
	kinds
)

var prefixes = [kinds]string{Script: shard.ScriptKeyPrefix, Close: shard.CloseKeyPrefix}

// Prefix returns how all keys of the kind begin.
func (k Kind) Prefix() string { return prefixes[k] }

func KindOf(key string) Kind {
	for k := Chosen + 1; k < kinds; k++ {
		if strings.HasPrefix(key, prefixes[k]) {
			return k
		}
	}
	return Chosen
}

// automaticBytes is actor.IdempotentBytes for the other kinds.
const automaticBytes = 512 << 10

// Ledger tracks the idempotency keys of an activation's object: the newest that are stored, and
// those whose calls are in progress. It includes records whose batches are not yet applied. If such
// a batch is lost, the activation ends, and the ledger with it. Its lock is taken last.
type Ledger struct {
	mu     sync.Mutex
	begun  map[string]*Attempt
	stored [kinds]*keptKeys // nil until they are loaded
}

type keptKeys struct {
	keys  []Stored // oldest first
	large int      // size of their large replies
	seq   uint64   // number of the newest record
}

// Stored describes a record.
type Stored struct {
	Key   string
	Seq   uint64
	Large int // bytes of its reply, or 0 if that is small

	short *shortened // nil: read the record
}

// Attempt is a running call with an idempotency key.
type Attempt struct {
	Key  string
	Arg  []byte // hash of the argument
	Room Room
	seq  uint64 // of its record, once it has one
	// Noted: a submitted batch says that the method has begun. The event's lock guards it.
	Noted bool
	Task  atomic.Bool   // the method may have called WaitUntil
	Ended chan struct{} // closed when the event has ended and its record can be read
}

func (l *Ledger) Attempt(key string) *Attempt {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.begun[key]
}

func (l *Ledger) Begin(a *Attempt) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.begun == nil {
		l.begun = make(map[string]*Attempt)
	}
	l.begun[a.Key] = a
}

func (l *Ledger) End(a *Attempt) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.begun, a.Key)
	close(a.Ended)
}

// TaskStarted notes a task of WaitUntil. It has no context, so any running call may have started
// it.
func (l *Ledger) TaskStarted() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, a := range l.begun {
		a.Task.Store(true)
	}
}

func (l *Ledger) IsLoaded(kind Kind) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.stored[kind] != nil
}

// Load sets the keys of a kind that are stored. They may come in any order.
func (l *Ledger) Load(kind Kind, keys []Stored) {
	slices.SortFunc(keys, func(a, b Stored) int { return cmp.Compare(a.Seq, b.Seq) })
	kept := &keptKeys{keys: keys}
	for _, k := range keys {
		kept.large += k.Large
		kept.seq = k.Seq
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.stored[kind] = kept
}

// Bounds of what one call moves. Both are more than one record can displace.
const (
	maxLeaving   = 16
	maxShrinking = actor.IdempotentReplyBytes/actor.IdempotentSmallBytes + 1
)

// heldReplyBytes bounds the replies whose short records wait in memory, once the ledger is full. To
// read each record back when it leaves would cost a busy object a quarter of its CPU time.
const heldReplyBytes = 256

// excess names the records that are in the way of one more.
type excess struct {
	seq       uint64   // of the newest record at that time
	leaving   []Stored // the oldest ones, which become hashes
	shrinking []Stored // they stay, but lose their large replies
}

func (l *Ledger) findExcess(kind Kind) excess {
	l.mu.Lock()
	defer l.mu.Unlock()
	kept, room := l.stored[kind], automaticBytes
	if kind == Chosen {
		room = actor.IdempotentBytes
	}

	n := min(max(len(kept.keys)+1-actor.IdempotentKeys, 0), maxLeaving)
	e := excess{seq: kept.seq, leaving: slices.Clone(kept.keys[:n])}
	over := kept.large - room
	for i := 0; over > 0 && i < len(kept.keys) && len(e.shrinking) < maxShrinking; i++ {
		over -= kept.keys[i].Large
		if i >= n && kept.keys[i].Large > 0 {
			e.shrinking = append(e.shrinking, kept.keys[i])
		}
	}
	return e
}

func (l *Ledger) oldest(kind Kind) (_ Stored, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if keys := l.stored[kind].keys; len(keys) > 0 {
		return keys[0], true
	}
	return Stored{}, false
}

// isFull reports whether keys of a kind may have left. The previous release also forgot them for
// the size of their replies, so the count says nothing.
func (l *Ledger) isFull(kind Kind) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	kept := l.stored[kind]
	return uint64(len(kept.keys)) < kept.seq
}

// Add gives rec its number, and returns the writes that store it in place of an earlier record of
// the attempt. They also make its room, if that takes at most so many bytes. Otherwise the next
// call does.
func (l *Ledger) Add(id actor.ID, a *Attempt, rec *Record, bytes int) (ws []shard.Write) {
	l.mu.Lock()
	defer l.mu.Unlock()
	kept := l.stored[KindOf(a.Key)]

	for i := range a.Room.writes {
		bytes -= shard.WriteSize(&a.Room.writes[i])
	}
	if bytes >= 0 && a.Room.seq == kept.seq {
		ws = a.Room.writes
		kept.drop(&a.Room.excess)
	}
	if i, ok := kept.find(a.seq); ok {
		kept.large -= kept.keys[i].Large
		kept.keys = slices.Delete(kept.keys, i, i+1)
	}

	kept.seq++
	rec.Seq, a.seq, a.Room = kept.seq, kept.seq, Room{}
	stored := rec.Describe(a.Key)
	if len(kept.keys)+1 >= actor.IdempotentKeys && rec.replySize() <= heldReplyBytes {
		stored.short = rec.shorten()
	}
	kept.keys, kept.large = append(kept.keys, stored), kept.large+stored.Large
	return append(ws, shard.Write{Key: RecordKey(id, a.Key), Value: rec.Encode()})
}

func (k *keptKeys) find(seq uint64) (int, bool) {
	return slices.BinarySearchFunc(k.keys, seq,
		func(s Stored, seq uint64) int { return cmp.Compare(s.Seq, seq) })
}

func (k *keptKeys) drop(e *excess) {
	for _, s := range e.shrinking {
		if i, ok := k.find(s.Seq); ok {
			k.large -= k.keys[i].Large
			k.keys[i].Large = 0
		}
	}
	for _, s := range e.leaving {
		k.large -= s.Large
	}
	clear(k.keys[:len(e.leaving)])
	k.keys = k.keys[len(e.leaving):]
}
