package inbox

import (
	"errors"
	"net/http"
	"sync"
	"time"

	"github.com/ringfence/ringfence/actor/workers/email"
)

// report is Wrangler's JSON for what a handler has done with a message.
type report struct {
	mu sync.Mutex

	Outcome      string    `json:"outcome"`
	RejectReason *string   `json:"rejectReason,omitempty"`
	Forwards     []forward `json:"forwards"`
	Replies      []reply   `json:"replies"`
	Events       []event   `json:"events"`
}

type forward struct {
	Recipient string      `json:"recipient"`
	Headers   [][2]string `json:"headers"`
	MessageID string      `json:"messageId"`
}

type reply struct {
	MessageID string `json:"messageId"`
	Sender    string `json:"sender"`
	Raw       string `json:"raw"`
}

type event struct {
	Type      string `json:"type"`
	Timestamp string `json:"timestamp"`
	MessageID string `json:"messageId,omitempty"`
}

func newEvent(kind, messageID string) event {
	return event{kind, time.Now().UTC().Format("2006-01-02T15:04:05.000Z"), messageID}
}

func newReport() *report {
	return &report{Outcome: "ok", Forwards: []forward{}, Replies: []reply{},
		Events: []event{newEvent("received", "")}}
}

func (r *report) addAnswer(a email.Answer) {
	r.mu.Lock()
	defer r.mu.Unlock()

	if a.IsReply {
		r.Replies = append(r.Replies, reply{a.ID, a.From, string(a.Raw)})
		r.Events = append(r.Events, newEvent("reply", a.ID))
	} else {
		r.Forwards = append(r.Forwards, forward{a.To[0], append([][2]string{}, a.Headers...), a.ID})
		r.Events = append(r.Events, newEvent("forward", a.ID))
	}
}

// write responds with the report of a handler that has ended with err.
func (r *report) write(w http.ResponseWriter, err error) {
	r.mu.Lock()
	final := &report{Outcome: r.Outcome, Forwards: r.Forwards, Replies: r.Replies,
		Events: append([]event{}, r.Events...)}
	r.mu.Unlock()

	status := http.StatusOK
	if rejection, ok := errors.AsType[*email.Rejection](err); ok {
		final.RejectReason = &rejection.Reason
		final.Events = append(final.Events, newEvent("reject", ""))
	} else if err != nil {
		final.Outcome = "exception"
		status = http.StatusInternalServerError
	}
	if errors.Is(err, email.ErrNoHandler) {
		final.Events = []event{newEvent("unhandled", "")}
	}
	writeJSON(w, status, final)
}
