package replica

import (
	"sync"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store"
	"github.com/ringfence/ringfence/store/replica/group"
	"github.com/ringfence/ringfence/store/shard"
)

// submission is what an owner submits to its shard's Group: a batch or a confirming round.
type submission struct {
	l      *lease
	writes []shard.Write
	bytes  int64
	pos    uint64 // of the batch, under its token
	round  uint64 // number of the confirming round; 0 for a batch
}

// received is the messages of one frame, and the node that sent them.
type received struct {
	from  ring.NodeID
	msgs  []GroupMessage
	bytes int
	link  linkNews
}

// messages is a pool of GroupMessage slices.
var messages sync.Pool

// keepMessages is the largest slice that is kept.
const keepMessages = 4096

func takeMessages() []GroupMessage {
	if p, ok := messages.Get().(*[]GroupMessage); ok {
		return *p
	}
	return nil
}

func giveMessages(ms []GroupMessage) {
	if cap(ms) > 0 && cap(ms) <= keepMessages {
		clear(ms)
		ms = ms[:0]
		messages.Put(&ms)
	}
}

// inbox collects work for the driver's goroutine and wakes it. Adding work never blocks. Batches
// are limited by their leases. Received messages are limited by maxReceived; more are dropped, as a
// network may do.
type inbox struct {
	wake chan struct{}

	mu    sync.Mutex
	work  work
	bytes int // of received messages
}

// work is the work of one round. The driver takes it all at once.
type work struct {
	submissions []submission
	received    []received
	appended    []appendJob
	calls       []func()
}

// maxReceived limits the messages that wait for the driver, in bytes.
const maxReceived = 64 << 20

func newInbox() *inbox { return &inbox{wake: make(chan struct{}, 1)} }

func (b *inbox) signal() {
	select {
	case b.wake <- struct{}{}:
	default:
	}
}

func (b *inbox) commit(s submission) {
	b.mu.Lock()
	b.work.submissions = append(b.work.submissions, s)
	b.mu.Unlock()
	b.signal()
}

func (b *inbox) confirm(s submission) { b.commit(s) }

// receive queues a frame's messages. It returns false if there is no room.
func (b *inbox) receive(r received) bool {
	b.mu.Lock()
	ok := b.bytes+r.bytes <= maxReceived
	if ok {
		b.bytes += r.bytes
		b.work.received = append(b.work.received, r)
	}
	b.mu.Unlock()
	b.signal()
	return ok
}

func (b *inbox) appended(jobs []appendJob) {
	b.mu.Lock()
	b.work.appended = append(b.work.appended, jobs...)
	b.mu.Unlock()
	b.signal()
}

// call runs f on the driver's goroutine.
func (b *inbox) call(f func()) {
	b.mu.Lock()
	b.work.calls = append(b.work.calls, f)
	b.mu.Unlock()
	b.signal()
}

// drain returns the collected work and leaves free in its place. The caller passes the result to
// the next drain, so that the memory is reused.
func (b *inbox) drain(free work) work {
	clear(free.submissions)
	clear(free.received)
	clear(free.appended)
	clear(free.calls)
	free = work{free.submissions[:0], free.received[:0], free.appended[:0], free.calls[:0]}
	b.mu.Lock()
	w := b.work
	b.work, b.bytes = free, 0
	b.mu.Unlock()
	return w
}

// appendJob is one write for the appender. It is an Append task unless a field below says
// otherwise.
type appendJob struct {
	m         *member
	msg       *raftpb.Message
	compactTo uint64         // instead of msg: truncate the log up to this index
	install   *store.Install // with msg: the data of its snapshot
	// Instead of msg: called on the driver's goroutine when all earlier jobs are written.
	flushed func()

	// Instead of the fields above: the group's apply tasks to store.
	apply   []*group.ApplyTask
	acked   int                  // apply[:acked] are already reported as applied
	history *shard.HistoryChange // nil: only what the tasks have
	sync    bool                 // a configuration changes, or the disk is being measured
}
