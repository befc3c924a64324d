package queue

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/tracing"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/actor/workers/stores"
	"github.com/ringfence/ringfence/actor/workers/stores/trigger"
)

const (
	// MaxBacklogBytes bounds the bodies of a queue's messages, plus recordBytes for each.
	MaxBacklogBytes = 25_000_000_000
	recordBytes     = 200

	maxMessageBytes  = 128_000
	maxBatch         = 100
	maxSendBytes     = 288_000
	maxDeliveryBytes = 4 << 20 // so that the dead letters of a batch fit into one write
	maxDelay         = 24 * time.Hour
)

// idleTime exceeds the longest backoff of a schedule. Otherwise a stuck queue would leave memory,
// and with that doctor's view, between two tries.
const idleTime = 10 * time.Minute

// NewClass returns the class for a process.
func NewClass(p *trigger.Process) actor.Class {
	construct := func(ctx context.Context, s *actor.State) (q *queue, err error) {
		q = &queue{process: p, state: s, ledger: stores.NewLedger(s.Storage()),
			records: records{storage: s.Storage(), prefix: choosePrefix(p)}}
		if q.runner, err = p.NewRunner(s); err != nil {
			return nil, err
		}
		if err := q.load(ctx); err != nil {
			return nil, err
		}
		return q, q.reportStatus(ctx)
	}
	return actor.Define(binding.ClassQueue, construct, actor.Interleaved(), actor.Internal(),
		actor.IdleTimeout(idleTime))
}

func choosePrefix(p *trigger.Process) string {
	if p.SkipCopied {
		return copyPrefix
	}
	return ""
}

type queue struct {
	records
	process *trigger.Process
	runner  *trigger.Runner
	state   *actor.State
	ledger  *stores.Ledger

	consumer *consumer // the last result of lookUpConsumer
	fresh    bool      // this activation has refreshed the table
	planned  int64     // the time of the schedule; 0: none, or unknown
	oldest   int64     // as in program.Backlog
	round    *round    // nil unless Deliver runs
	ramp     ramp
	isWarm   bool // Deliver has run in this activation
	purges   int  // in this activation

	lastError, deadLetterError string
	deadLetterCalled           time.Time // when the last call of the dead-letter queue has ended
}

// Posting is a message on its way into a queue. Only a dead letter has an ID and a time already.
type Posting struct {
	program.Message
	Delay int `json:"delay,omitempty"` // seconds
}

// Send adds all messages or none, and returns the backlog before them.
func (q *queue) Send(ctx context.Context, w stores.Write[[]Posting]) (program.Backlog, error) {
	if err := checkPostings(w.Arg, maxSendBytes); err != nil {
		return program.Backlog{}, err
	}
	trace := tracing.From(ctx).Defer().Encode()
	for i := range w.Arg {
		w.Arg[i].Trace = trace
	}
	return stores.Apply(ctx, q.ledger, w, q.storePostings)
}

// SendDead is Send for the dead letters of one batch of another queue.
func (q *queue) SendDead(ctx context.Context, w stores.Write[[]Posting]) (program.Backlog, error) {
	if err := checkPostings(w.Arg, maxDeliveryBytes); err != nil {
		return program.Backlog{}, err
	}
	return stores.Apply(ctx, q.ledger, w, q.storePostings)
}

// Measure returns the backlog, which includes the messages that are running or set aside.
func (q *queue) Measure(context.Context) (program.Backlog, error) { return q.sumBacklog(), nil }

// Reload plans the next batch for the newest deployment. That may have fixed the consumer, so
// doctor forgets its failures.
func (q *queue) Reload(ctx context.Context) error {
	if err := q.runner.RefreshTable(ctx); err != nil {
		return err
	}
	q.fresh = true
	q.lastError = ""
	q.deadLetterError = ""
	q.ramp = ramp{}
	return q.replanDelivery(ctx)
}

func refuse(name, cause string, args ...any) error {
	return actor.Fail(name, "Queue send failed: "+cause, args...)
}

func checkPostings(all []Posting, maxBytes int) error {
	size := 0
	for _, m := range all {
		size += m.Size()
		switch {
		case m.Size() > maxMessageBytes:
			return refuse("too-large", "a message has %d bytes, and the limit is %d; store the "+
				"data, and send its key", m.Size(), maxMessageBytes)
		case m.Delay < 0 || float64(m.Delay) > maxDelay.Seconds():
			return refuse("bad-delay", "delaySeconds is %d; want 0 to %.0f", m.Delay,
				maxDelay.Seconds())
		case !slices.Contains([]string{"json", "text", "bytes", "v8"}, m.Type),
			m.Type == "json" && !json.Valid([]byte(m.Text)):
			return refuse("bad-message", "the body is not valid for the content type %.20q", m.Type)
		}
	}
	if len(all) > maxBatch || size > maxBytes {
		return refuse("too-large", "the batch has %d messages and %d bytes, and the limits are %d "+
			"and %d; send smaller batches", len(all), size, maxBatch, maxBytes)
	}
	return nil
}

func (q *queue) storePostings(ctx context.Context, all []Posting) (program.Backlog, error) {
	before, now := q.sumBacklog(), time.Now().UnixMilli()
	weight := weighMessages(before.Count, before.Bytes)
	for _, m := range all {
		weight += weighMessages(1, m.Size())
	}
	if weight > MaxBacklogBytes {
		return before, refuseAsFull(q.state.ID().Key, before.Count, q.notes.Aside)
	}
	for i, m := range all {
		// A restore repeats numbers, and a consumer would then take new messages for duplicates.
		var id [16]byte
		rand.Read(id[:])
		all[i].ID, all[i].Sent = cmp.Or(m.ID, hex.EncodeToString(id[:])), cmp.Or(m.Sent, now)
	}
	if err := q.addMessages(ctx, all, now); err != nil {
		return before, err
	}
	return before, q.planDelivery(ctx)
}

func refuseAsFull(name string, count, setAside int) error {
	remedy := "send again when its consumer has caught up"
	if setAside > 0 { // no consumer will remove these
		remedy = fmt.Sprintf("clear those that are set aside (%d in all) with `queues set-aside "+
			"retry %[2]s` or `queues set-aside discard %[2]s`", setAside, name)
	}
	if 0 < setAside && setAside < count {
		remedy += ", or wait for its consumer"
	}
	return refuse("full", "the queue %s has %d messages, and has reached its limit of %d GB; %s",
		name, count, MaxBacklogBytes/1_000_000_000, remedy)
}

func (q *queue) sumBacklog() program.Backlog {
	count, bytes := q.countAll()
	return program.Backlog{Count: count, Bytes: bytes, Oldest: q.oldest}
}

// weighMessages returns what messages count against MaxBacklogBytes. Empty ones take space too.
func weighMessages(count, bytes int) int { return bytes + count*recordBytes }

// lookUpConsumer reads the table, and not a stored copy of the settings. So a queue keeps its
// consumer when it is deleted, rewound or imported.
func (q *queue) lookUpConsumer() *consumer {
	q.consumer = findConsumer(q.process.Table.ListStable(), q.state.ID().Key, q.consumer)
	return q.consumer
}

func (q *queue) reportStatus(ctx context.Context) error {
	first, err := q.listFirst(ctx, 1)
	if err != nil {
		return err
	}
	s := &trigger.QueueStatus{LastError: q.lastError, DeadLetterError: q.deadLetterError}
	if t, ok := q.round.findOldest(); ok && (len(first) == 0 || t.Due <= first[0].Due) {
		first = []ticket{t}
	}
	if c := q.lookUpConsumer(); c != nil {
		s.Consumer = c.program.Worker
	}
	q.oldest = 0
	if len(first) > 0 {
		s.Due, q.oldest = time.UnixMilli(first[0].Due), first[0].Sent
	}
	q.runner.Report(&trigger.Status{Queue: s})
	return nil
}
