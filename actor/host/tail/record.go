package tail

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"
)

// Record describes one event after it has ended.
type Record struct {
	At      time.Time `json:"at"` // when the event arrived
	Class   string    `json:"class"`
	Key     string    `json:"key"`
	Kind    string    `json:"kind"`
	Method  string    `json:"method"`
	Outcome string    `json:"outcome"`
	Error   *string   `json:"error"`
	Wait    int64     `json:"wait_us"` // until its code began
	Run     int64     `json:"run_us"`
	Gate    int64     `json:"gate_us"` // until its reply could leave
	Reads   int       `json:"reads"`
	Writes  int       `json:"writes"`
	Node    string    `json:"node"`
	Token   uint64    `json:"token"`
	Build   string    `json:"build"`
	Caller  string    `json:"caller"`
	Chain   []string  `json:"chain"`
	Logs    []Log     `json:"logs"`
	// Code names the actor.Code of the error: "application" for one that the method has returned.
	Code string `json:"code,omitempty"`
	// Facet has the names that lead from the object to the facet that has run the event.
	Facet []string `json:"facet,omitempty"`
	// Schedule is the name of the schedule, if Kind is "schedule". The sender of a message is its
	// Chain.
	Schedule string `json:"schedule,omitempty"`
	// Retried says that a schedule, a message or an autostart has failed without a result.
	Retried bool `json:"retried,omitempty"`
	// Trace is the ID of the trace that the event belongs to.
	Trace string `json:"trace_id,omitempty"`
	// Worker has the code of the event. For a request, it equals Class.
	Worker string `json:"worker,omitempty"`
	// Host is that of a request to a Worker, and Status that of any HTTP response.
	Host   string `json:"host,omitempty"`
	Status int    `json:"status,omitempty"`
	// Batch is the number of messages, if the event is a queue's batch.
	Batch int `json:"batch_size,omitempty"`
	// EmailSize is in bytes, if the event is an email. Key is its recipient, and Chain its sender.
	EmailSize int64 `json:"email_size,omitempty"`
	// Gateway names the machine of the gateway that has served the request. Node then only keeps
	// the record.
	Gateway string `json:"gateway,omitempty"`
	// Earlier has the lines that have led to a failure, but belong to other records. A tail that is
	// reading gets them there. The kept record has them before its Logs.
	Earlier []Log `json:"-"`
}

// SetStatus notes the status of the response. Call it when r has its outcome and its logs.
//
// A status of 500 or more makes the event an error. Frameworks catch an exception, log it and send
// such a status, so the first logged error is the likely cause.
func (r *Record) SetStatus(status int) {
	r.Status = status
	if status < http.StatusInternalServerError || r.Outcome != OK {
		return
	}
	cause, _ := r.describeError()
	r.Outcome, r.Error = Failed, &cause
}

// Log is one line that the class logged.
type Log struct {
	At    time.Time      `json:"at"`
	Level string         `json:"level"`
	Msg   string         `json:"msg"`
	Attrs map[string]any `json:"attrs"`
	// Thrown says that the line has an exception that the event's caller got. Its level is error,
	// but info in the process's log.
	Thrown bool `json:"thrown,omitempty"`
}

// UnmarshalJSON decodes numbers as json.Number. A float64 would round large integers.
func (l *Log) UnmarshalJSON(b []byte) error {
	type plain Log
	d := json.NewDecoder(bytes.NewReader(b))
	d.UseNumber()
	return d.Decode((*plain)(l))
}

// Outcomes of events.
const (
	OK         = "ok"
	Failed     = "error"
	Panicked   = "panic"
	Moved      = "moved"
	Deadline   = "deadline"
	Overloaded = "overloaded"
	Refused    = "refused"
	Internal   = "internal"
	// Running: the event has run for more than a second. Another record follows at its end.
	Running = "running"
)

// Outcomes lists all outcomes.
var Outcomes = []string{OK, Failed, Panicked, Moved, Deadline, Overloaded, Refused, Internal,
	Running}

// Filter selects records. Empty fields select all.
type Filter struct {
	Objects []string `json:"objects,omitempty"` // each a class, or Class/Key
	Prefix  string   `json:"prefix,omitempty"`  // of the keys
	Method  string   `json:"method,omitempty"`
	Outcome string   `json:"outcome,omitempty"`
	Search  string   `json:"search,omitempty"` // in names, errors and logs, in any case
	Trace   string   `json:"trace_id,omitempty"`
	// HidesTokens makes the filter see records without the tokens of their paths. Otherwise the
	// counters of an Answer would reveal one letter by letter.
	HidesTokens bool `json:"hides_tokens,omitempty"`
}

// Match reports whether the filter selects r.
func (f *Filter) Match(r *Record) bool {
	if f.HidesTokens && (f.Prefix != "" || f.Search != "") {
		r = r.WithoutPathTokens()
	}
	return f.selects(r.Class, r.Key, r.Method) && (f.Outcome == "" || f.Outcome == r.Outcome) &&
		(f.Trace == "" || f.Trace == r.Trace) &&
		(f.Search == "" || r.contains(strings.ToLower(f.Search)))
}

// selects is the part of Match that is known before the event runs.
func (f *Filter) selects(class, key, method string) bool {
	// The call of a stub has the name of the method that has returned it, and a path.
	if opener, _, _ := strings.Cut(method, "()"); f.Method != "" && f.Method != method &&
		f.Method != opener || !strings.HasPrefix(key, f.Prefix) {
		return false
	}
	for _, o := range f.Objects {
		if c, k, one := strings.Cut(o, "/"); c == class && (!one || k == key) {
			return true
		}
	}
	return len(f.Objects) == 0
}

func (r *Record) contains(text string) bool {
	has := func(s string) bool { return strings.Contains(strings.ToLower(s), text) }
	path, _ := url.PathUnescape(r.Key) // empty if the key is no path
	names := []string{r.Class + "/" + r.Key, r.Host + "/" + r.Key, r.Host + "/" + path, r.Method,
		r.Worker, r.Caller, r.Schedule, r.Trace, r.Gateway, strings.Join(r.Facet, "/")}
	if r.Error != nil && has(*r.Error) || slices.ContainsFunc(names, has) ||
		slices.ContainsFunc(r.Chain, has) {
		return true
	}

	for _, l := range r.Logs {
		if has(l.Msg) {
			return true
		}
		for k, v := range l.Attrs {
			s, ok := v.(string)
			if !ok {
				s = fmt.Sprint(v)
			}
			if has(k) || has(s) {
				return true
			}
		}
	}
	return false
}

// size returns about how many bytes r takes.
func (r *Record) size() int {
	n := 512 + len(r.Class) + len(r.Key) + len(r.Method) + len(r.Schedule) + len(r.Host) +
		len(r.Caller)
	if r.Error != nil {
		n += len(*r.Error)
	}
	for _, c := range r.Chain {
		n += len(c)
	}
	for _, name := range r.Facet {
		n += len(name)
	}
	for _, l := range r.Logs {
		n += LogSize(&l)
	}
	return n
}

// LogSize returns about how many bytes l takes.
func LogSize(l *Log) int {
	n := 128 + len(l.Msg)
	for k, v := range l.Attrs {
		n += 32 + len(k)
		if s, ok := v.(string); ok {
			n += len(s)
		}
	}
	return n
}
