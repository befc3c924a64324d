package host

import (
	"cmp"
	"slices"
	"strings"
	"sync"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/store/shard"
)

// keyKind says who has made an idempotency key. A key pushes out only keys of its own kind.
// Otherwise an audience that leaves, or a page that polls, would make a buyer's retry run twice.
type keyKind uint8

const (
	chosenKey keyKind = iota
	scriptKey
	closeKey
	keyKinds
)

var keyPrefixes = [keyKinds]string{scriptKey: shard.ScriptKeyPrefix, closeKey: shard.CloseKeyPrefix}

func kindOfKey(key string) keyKind {
	for k := chosenKey + 1; k < keyKinds; k++ {
		if strings.HasPrefix(key, keyPrefixes[k]) {
			return k
		}
	}
	return chosenKey
}

// automaticBytes is actor.IdempotentBytes for the other kinds.
const automaticBytes = 512 << 10

// ledger tracks the idempotency keys of an activation's object: those that are stored, and those
// whose calls are in progress. It includes records whose batches are not yet applied. If such a
// batch is lost, the activation ends, and the ledger with it. Its lock is taken last.
type ledger struct {
	mu     sync.Mutex
	begun  map[string]*attempt
	stored [keyKinds]*keptKeys // nil until they are loaded
}

type keptKeys struct {
	keys  []keptKey // oldest first
	bytes int       // size of all their records
	seq   uint64    // number of the newest record
}

type keptKey struct {
	key   string
	seq   uint64
	bytes int
}

func (l *ledger) attempt(key string) *attempt {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.begun[key]
}

func (l *ledger) begin(a *attempt) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.begun == nil {
		l.begun = make(map[string]*attempt)
	}
	l.begun[a.key] = a
}

func (l *ledger) end(a *attempt) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.begun, a.key)
	close(a.ended)
}

// taskStarted notes a task of WaitUntil. It has no context, so any running call may have started
// it.
func (l *ledger) taskStarted() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, a := range l.begun {
		a.task.Store(true)
	}
}

func (l *ledger) isLoaded(kind keyKind) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.stored[kind] != nil
}

// load sets the keys of a kind that are stored. They may come in any order.
func (l *ledger) load(kind keyKind, keys []keptKey) {
	slices.SortFunc(keys, func(a, b keptKey) int { return cmp.Compare(a.seq, b.seq) })
	kept := &keptKeys{keys: keys}
	for _, k := range keys {
		kept.bytes += k.bytes
		kept.seq = k.seq
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.stored[kind] = kept
}

// add gives rec its number and replaces an earlier record of its key. It returns the encoded
// record, and the keys to forget so that there is room for it, but not more than most.
//
// Age does not count: an owner whose clock is a day ahead would forget every key, and calls would
// run twice.
func (l *ledger) add(rec *record, key string, most int) (value []byte, forgotten []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	kind := kindOfKey(key)
	kept, room := l.stored[kind], automaticBytes
	if kind == chosenKey {
		room = actor.IdempotentBytes
	}
	kept.seq++
	rec.Seq = kept.seq
	value = rec.encode()
	if i := slices.IndexFunc(kept.keys, func(k keptKey) bool { return k.key == key }); i >= 0 {
		kept.forget(i)
	}
	size := len(key) + len(value)
	for len(kept.keys) > 0 && len(forgotten) < most &&
		(len(kept.keys) >= actor.IdempotentKeys || kept.bytes+size > room) {
		forgotten = append(forgotten, kept.keys[0].key)
		kept.forget(0)
	}
	kept.keys = append(kept.keys, keptKey{key: key, seq: rec.Seq, bytes: size})
	kept.bytes += size
	return value, forgotten
}

func (k *keptKeys) forget(i int) {
	k.bytes -= k.keys[i].bytes
	k.keys = slices.Delete(k.keys, i, i+1)
}
