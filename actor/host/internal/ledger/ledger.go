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
// Otherwise an audience that leaves, or a page that polls, would make a buyer's retry run twice.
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

// Ledger tracks the idempotency keys of an activation's object: those that are stored, and those
// whose calls are in progress. It includes records whose batches are not yet applied. If such a
// batch is lost, the activation ends, and the ledger with it. Its lock is taken last.
type Ledger struct {
	mu     sync.Mutex
	begun  map[string]*Attempt
	stored [kinds]*keptKeys // nil until they are loaded
}

type keptKeys struct {
	keys  []Stored // oldest first
	bytes int      // size of all their records
	seq   uint64   // number of the newest record
}

// Stored describes a record.
type Stored struct {
	Key   string
	Seq   uint64
	Bytes int // of key and record
}

// Attempt is a running call with an idempotency key.
type Attempt struct {
	Key string
	Arg []byte // hash of the argument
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
		kept.bytes += k.Bytes
		kept.seq = k.Seq
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.stored[kind] = kept
}

// Add gives rec its number and replaces an earlier record of its key. It returns the encoded
// record, and the keys to forget so that there is room for it, but not more than most.
//
// Age does not count: an owner whose clock is a day ahead would forget every key, and calls would
// run twice.
func (l *Ledger) Add(rec *Record, key string, most int) (value []byte, forgotten []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	kind := KindOf(key)
	kept, room := l.stored[kind], automaticBytes
	if kind == Chosen {
		room = actor.IdempotentBytes
	}
	kept.seq++
	rec.Seq = kept.seq
	value = rec.Encode()
	if i := slices.IndexFunc(kept.keys, func(k Stored) bool { return k.Key == key }); i >= 0 {
		kept.forget(i)
	}
	size := len(key) + len(value)
	for len(kept.keys) > 0 && len(forgotten) < most &&
		(len(kept.keys) >= actor.IdempotentKeys || kept.bytes+size > room) {
		forgotten = append(forgotten, kept.keys[0].Key)
		kept.forget(0)
	}
	kept.keys = append(kept.keys, Stored{key, rec.Seq, size})
	kept.bytes += size
	return value, forgotten
}

func (k *keptKeys) forget(i int) {
	k.bytes -= k.keys[i].Bytes
	k.keys = slices.Delete(k.keys, i, i+1)
}
