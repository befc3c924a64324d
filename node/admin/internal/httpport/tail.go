package httpport

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringfence/ringfence/actor/host/tail"
	"github.com/ringfence/ringfence/node/admin/internal/jsonbody"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/duration"
	"github.com/ringfence/ringfence/ring/util/sleep"
)

// Tails reads the records of the nodes.
type Tails struct {
	Authorize func(ctx context.Context, objects []string) error
	Members   func() []ring.Member // nil until they can be asked
	Read      func(context.Context, ring.NodeID, *tail.Question) (*tail.Answer, error)
}

// position is the cursor of an HTTP tail on each node. It is sent as the event ID, so that a
// browser that reconnects, to any node, resumes where it was.
type position struct {
	reader string
	on     map[string]mark // by node
}

// mark is the number of the last record from a node, and how many that node had dropped by then.
type mark struct{ last, lost uint64 }

func (p *position) String() string {
	parts := []string{p.reader}
	for node, m := range p.on {
		parts = append(parts, fmt.Sprintf("%s:%d:%d", node, m.last, m.lost))
	}
	slices.Sort(parts[1:])
	return strings.Join(parts, "/")
}

func parsePosition(s string) (*position, error) {
	bad := errors.New("Last-Event-ID is not an ID that a tail has sent")
	parts := strings.Split(s, "/")
	p := &position{parts[0], map[string]mark{}}
	if p.reader == "" || len(p.reader) > tail.MaxReader {
		return nil, bad
	}
	for _, part := range parts[1:] {
		f := strings.Split(part, ":")
		if len(f) != 3 {
			return nil, bad
		}
		last, err := strconv.ParseUint(f[1], 10, 64)
		lost, err2 := strconv.ParseUint(f[2], 10, 64)
		if err != nil || err2 != nil {
			return nil, bad
		}
		p.on[f[0]] = mark{last, lost}
	}
	return p, nil
}

const (
	tailWrite = 10 * time.Second // write timeout; after it the client counts as gone
	tailQuiet = 10 * time.Second // between two keep-alive comments
	tailLook  = time.Second      // between two checks for new members
)

// batch is one response of a node.
type batch struct {
	node         string
	*tail.Answer // nil: it does not answer
	// the node had answered this tail before
	known bool
}

// serveTail sends the records of all nodes as server-sent events, until the client disconnects. A
// slow client blocks only its own follow goroutines. The nodes then drop records, and the client is
// told how many.
func serveTail(w http.ResponseWriter, r *http.Request, tails Tails) {
	at := &position{rand.Text(), map[string]mark{}}
	query := r.URL.Query()
	err := checkText(query)
	var since time.Duration
	if s := query.Get("since"); s != "" && err == nil {
		since, err = duration.Parse(s)
	}
	id := r.Header.Get("Last-Event-ID")
	if id != "" && err == nil {
		at, err = parsePosition(id)
	}
	if err != nil {
		answerProblem(w, http.StatusBadRequest, err)
		return
	}
	q := tail.Question{Reader: at.reader, Since: since, Wait: ops.TailWait,
		Filter: tail.Filter{Objects: query["object"],
			Prefix: query.Get("prefix"), Method: query.Get("method"), Outcome: query.Get("outcome"),
			Search: query.Get("search"), Trace: strings.ToLower(query.Get("trace"))}}
	if err := tails.Authorize(r.Context(), q.Filter.Objects); err != nil {
		answerProblem(w, http.StatusForbidden, err)
		return
	}
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	w.Header().Set("Content-Type", "text/event-stream")
	w.Header().Set("X-Accel-Buffering", "no") // or nginx holds events back until a buffer is full
	control := http.NewResponseController(w)
	_ = control.SetReadDeadline(time.Time{}) // the server's read timeout would end the tail
	send := func(text string) bool {
		_ = control.SetWriteDeadline(time.Now().Add(tailWrite))
		_, err := w.Write([]byte(text))
		return err == nil && control.Flush() == nil
	}
	batches, following := make(chan batch), map[ring.NodeID]bool{}
	look, quiet := time.NewTicker(tailLook), time.NewTicker(tailQuiet)
	defer look.Stop()
	defer quiet.Stop()
	known := id != "" // on a reconnect, the initial members already know this tail
	// With an ID from the start, a client can resume a tail that has had no record yet.
	for ok := send(fmt.Sprintf(": tail\nid: %s\n\n", at)); ok; {
		for _, m := range tails.Members() {
			if !following[m.ID] {
				following[m.ID] = true
				mine := q
				mine.After = at.on[m.ID.String()].last
				go tails.follow(ctx, m.ID, mine, known, batches)
			}
		}
		known = known && len(following) == 0
		select {
		case b := <-batches:
			ok = send(eventsOf(at, &b))
		case <-quiet.C:
			ok = send(": \n\n")
		case <-look.C:
		case <-ctx.Done():
			return
		}
	}
}

// namedRecord also names its object in the form that the other requests of /v1/admin/ take.
type namedRecord struct {
	*tail.Record
	Object string `json:"object"`
}

// eventsOf formats a batch as events and advances the position. A "missed" event says that records
// of a node were dropped, and how many if that is known. With "silent", it says that the node does
// not answer; its records may still arrive later.
func eventsOf(at *position, b *batch) string {
	var out strings.Builder
	if b.Answer == nil {
		fmt.Fprintf(&out, "event: missed\ndata: {\"node\":%q,\"silent\":true}\n\n", b.node)
		return out.String()
	}
	if b.Note != "" { // as a comment, because a client may take an unknown event for a record
		fmt.Fprintf(&out, ": note: %s\n\n", b.Note)
	}
	m := at.on[b.node]
	if b.New {
		m.lost = 0
		at.on[b.node] = m
		if b.known {
			fmt.Fprintf(&out, "event: missed\ndata: {\"node\":%q}\n\n", b.node)
		}
	}
	if n := b.Skipped + b.Lost - min(m.lost, b.Lost); n > 0 {
		m = mark{b.Last - uint64(len(b.Records)), b.Lost}
		at.on[b.node] = m
		fmt.Fprintf(&out, "event: missed\nid: %s\ndata: {\"node\":%q,\"events\":%d}\n\n", at,
			b.node, n)
	}
	for i, rec := range b.Records {
		m.last = b.Last - uint64(len(b.Records)-1-i)
		at.on[b.node] = m
		if data, err := jsonbody.Encode(namedRecord{rec, rec.Class + "/" + rec.Key}); err == nil {
			fmt.Fprintf(&out, "id: %s\ndata: %s\n\n", at, data)
		}
	}
	return out.String()
}

// Polling a busy node for every single event would cost more than the events do. So follow waits
// tailPause after a response, while records accumulate. It does not wait after tailMany records or
// more, because the node's buffer could overflow.
const (
	tailPause = 200 * time.Millisecond
	tailMany  = 500
	tailRetry = 100 * time.Millisecond // after a node has not answered
)

// follow polls a node for its records until ctx ends. known says that the node has answered the
// tail before.
func (t Tails) follow(ctx context.Context, id ring.NodeID, q tail.Question, known bool,
	to chan<- batch) {
	deliver := func(b batch) {
		select {
		case to <- b:
		case <-ctx.Done():
		}
	}
	for silent := false; ctx.Err() == nil; {
		answer, err := t.Read(ctx, id, &q)
		if err != nil {
			if !silent && ctx.Err() == nil {
				deliver(batch{node: id.String()})
			}
			silent = true
			sleep.For(ctx, tailRetry)
			continue
		}
		q.After, q.Since = answer.Last, 0
		if len(answer.Records) > 0 || answer.New || answer.Lost > 0 {
			deliver(batch{id.String(), answer, known})
		}
		known, silent = true, false
		if len(answer.Records) > 0 && len(answer.Records) < tailMany {
			sleep.For(ctx, tailPause)
		}
	}
}
