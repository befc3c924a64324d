package stock

import (
	"context"
	"fmt"
	"time"

	"github.com/ringfence/ringfence/actor"
)

// Queue is the class "Queue": a durable queue that delivers each message at least once.
//
//	Push(message any) uint64          adds a message and returns its number: 1, 2, 3 …
//	Pop(PopRequest) []QueueMessage    delivers messages in order, at most 4 MiB of them
//	Ack(QueueReceipt) bool            removes a delivered message; false if the receipt is void
//	Nack(QueueReceipt) bool           returns a delivered message to the queue at once
//	Len() QueueLen                    counts the messages
//
// A message must be acknowledged within the timeout that Pop sets. If it is not, it is delivered
// again, before newer ones, with a new receipt. The old receipt is then void. So a consumer may see
// a message twice, and messages stay in order only while all consumers acknowledge in time. If the
// reply of Pop is lost, its messages are redelivered after the timeout.
//
// To add a message only once, call Push with an idempotency key. A queue holds at most 100,000
// messages of at most 256 KiB each. When it is full, Push fails with the application error "full".
//
// Timeouts use the owner's clock. If it jumps forward, messages are redelivered early.
func Queue() actor.Class { return actor.Define("Queue", newQueue) }

// PopRequest asks a Queue for messages.
type PopRequest struct {
	Max int `json:"max,omitempty"` // at most this many; 0 means 1, and the maximum is 100
	// Millis is the time to acknowledge the messages. 0 means 30,000, and 43,200,000 (12 hours) is
	// the maximum.
	Millis int64 `json:"millis,omitempty"`
}

// QueueMessage is a delivered message.
type QueueMessage struct {
	QueueReceipt
	Message  any `json:"message"`
	Attempts int `json:"attempts"` // deliveries of this message, including this one
}

// QueueReceipt names one delivery of a message.
type QueueReceipt struct {
	Number   uint64 `json:"number"`
	Delivery uint64 `json:"delivery"`
}

// QueueLen counts the messages of a queue.
type QueueLen struct {
	Waiting int `json:"waiting"` // ready to be delivered, including those that timed out
	Out     int `json:"out"`     // delivered, and neither acknowledged nor timed out
}

const (
	queueMost    = 100_000
	queueMessage = 256 << 10
	popMost      = 100
	// popBytes bounds the encoded messages of one Pop, so that the reply is not too large in any
	// encoding.
	popBytes       = 4 << 20
	popTimeDefault = 30_000
	popTimeMost    = 43_200_000
)

// queue stores each message under m/NUMBER, and its last delivery under d/NUMBER. So after a
// restart, messages are redelivered after their timeout, and their attempts are still counted.
// Memory holds only the deliveries, which are few.
type queue struct {
	s     *actor.Storage
	state queueState
	out   map[uint64]delivery
}

type queueState struct {
	Last     uint64 `json:"last"`     // number of the newest message
	Next     uint64 `json:"next"`     // lowest number that was never delivered
	Count    int    `json:"count"`    // messages in the queue
	Delivery uint64 `json:"delivery"` // number of the newest delivery
}

type delivery struct {
	Delivery uint64 `json:"delivery"`
	Until    int64  `json:"until"` // milliseconds since 1970
	Attempts int    `json:"attempts"`
}

func newQueue(ctx context.Context, s *actor.State) (*queue, error) {
	q := &queue{s: s.Storage(), state: queueState{Next: 1}, out: map[uint64]delivery{}}
	if _, err := q.s.Get(ctx, "state", &q.state); err != nil {
		return nil, err
	}
	for e, err := range q.s.All(ctx, actor.ListOptions{Prefix: "d/"}) {
		if err != nil {
			return nil, err
		}
		var number uint64
		var d delivery
		if _, err := fmt.Sscanf(e.Key, "d/%x", &number); err != nil {
			return nil, err
		}
		if err := e.Decode(&d); err != nil {
			return nil, err
		}
		q.out[number] = d
	}
	return q, nil
}

func messageKey(n uint64) string  { return fmt.Sprintf("m/%016x", n) }
func deliveryKey(n uint64) string { return fmt.Sprintf("d/%016x", n) }

// Push adds a message at the end and returns its number. It fails with "full" if there are 100,000
// messages, and with "too-large" if the message has more than 256 KiB when encoded.
func (q *queue) Push(ctx context.Context, message any) (uint64, error) {
	b, err := actor.Marshal(message)
	if err != nil {
		return 0, actor.Fail("bad-message", "the message cannot be stored: %v", err)
	}
	if len(b) > queueMessage {
		return 0, actor.Fail("too-large", "the message has %d bytes: want at most %d", len(b),
			queueMessage)
	}
	if q.state.Count >= queueMost {
		return 0, actor.Fail("full", "the queue has %d messages: acknowledge some", q.state.Count)
	}
	state := q.state
	state.Last++
	state.Count++
	return state.Last, q.save(ctx, state, map[string]any{messageKey(state.Last): actor.Raw(b)})
}

// save stores the state together with entries, and then sets it in memory.
func (q *queue) save(ctx context.Context, state queueState, entries map[string]any) error {
	entries["state"] = state
	if err := q.s.PutMany(ctx, entries); err != nil {
		return err
	}
	q.state = state
	return nil
}

// Pop delivers messages: first those that came back, oldest first, and then new ones. Each message
// must be acknowledged in time, or it comes back. If there is none, the list is empty.
func (q *queue) Pop(ctx context.Context, r PopRequest) ([]QueueMessage, error) {
	switch {
	case r.Max < 0 || r.Max > popMost:
		return nil, actor.Fail("bad-max", "max is %d: want 1 to %d, or 0 for 1", r.Max, popMost)
	case r.Millis < 0 || r.Millis > popTimeMost:
		return nil, actor.Fail("bad-time", "millis is %d: want 1 to %d, or 0 for %d", r.Millis,
			popTimeMost, popTimeDefault)
	}
	limit, millis := max(r.Max, 1), r.Millis
	if millis == 0 {
		millis = popTimeDefault
	}
	now := time.Now().UnixMilli()
	state, entries, messages := q.state, map[string]any{}, []QueueMessage{}
	taken := map[uint64]delivery{}
	for size := 0; len(messages) < limit; {
		n, ok := q.due(now, taken, &state)
		if !ok {
			break
		}
		raw, _, err := actor.Get[actor.Raw](ctx, q.s, messageKey(n))
		if err != nil {
			return nil, err
		}
		if size += len(raw); size > popBytes {
			break
		}
		state.Next = max(state.Next, n+1)
		state.Delivery++
		d := delivery{state.Delivery, now + millis, q.out[n].Attempts + 1}
		m := QueueMessage{QueueReceipt: QueueReceipt{n, d.Delivery}, Attempts: d.Attempts}
		if err := actor.Unmarshal(raw, &m.Message); err != nil {
			return nil, err
		}
		taken[n], entries[deliveryKey(n)] = d, d
		messages = append(messages, m)
	}
	if len(messages) == 0 {
		return messages, nil
	}
	if err := q.save(ctx, state, entries); err != nil {
		return nil, err
	}
	for n, d := range taken {
		q.out[n] = d
	}
	return messages, nil
}

// due returns the number of the next message that is not in taken: first those that timed out or
// were returned, oldest first, and then new ones.
func (q *queue) due(now int64, taken map[uint64]delivery,
	state *queueState) (number uint64, ok bool) {
	for n, d := range q.out {
		if _, mine := taken[n]; !mine && d.Until <= now && (!ok || n < number) {
			number, ok = n, true
		}
	}
	if !ok && state.Next <= state.Last {
		number, ok = state.Next, true
	}
	return number, ok
}

func (q *queue) Ack(ctx context.Context, r QueueReceipt) (bool, error) {
	if !q.good(r) {
		return false, nil
	}
	state := q.state
	state.Count--
	if _, err := q.s.Delete(ctx, messageKey(r.Number), deliveryKey(r.Number)); err != nil {
		return false, err
	}
	if err := q.save(ctx, state, map[string]any{}); err != nil {
		return false, err
	}
	delete(q.out, r.Number)
	return true, nil
}

// Nack returns a message to the queue at once. It reports whether the receipt was still good.
func (q *queue) Nack(ctx context.Context, r QueueReceipt) (bool, error) {
	if !q.good(r) {
		return false, nil
	}
	d := q.out[r.Number]
	d.Delivery, d.Until = 0, 0
	if err := q.s.Put(ctx, deliveryKey(r.Number), d); err != nil {
		return false, err
	}
	q.out[r.Number] = d
	return true, nil
}

// good reports whether the receipt is for the message's last delivery and has not expired.
func (q *queue) good(r QueueReceipt) bool {
	d, ok := q.out[r.Number]
	return ok && d.Delivery == r.Delivery && time.Now().UnixMilli() < d.Until
}

// Len counts the messages.
func (q *queue) Len(context.Context) (QueueLen, error) {
	back, now := 0, time.Now().UnixMilli()
	for _, d := range q.out {
		if d.Until <= now {
			back++
		}
	}
	return QueueLen{Waiting: q.state.Count - len(q.out) + back, Out: len(q.out) - back}, nil
}
