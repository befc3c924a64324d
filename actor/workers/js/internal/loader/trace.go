package loader

import (
	"encoding/json"
	"regexp"
	"strings"
)

// Trace is the event that a tail gets of one call. Times are in milliseconds since 1970.
type Trace struct {
	Outcome    string      `json:"outcome"`
	Entrypoint string      `json:"entrypoint,omitempty"`
	Began      int64       `json:"eventTimestamp"`
	WallTime   int64       `json:"wallTime"`
	CPUTime    int64       `json:"cpuTime"`
	Event      Event       `json:"event"`
	Logs       []Log       `json:"logs"`
	Exceptions []Exception `json:"exceptions"`
	Truncated  bool        `json:"truncated"`
	// ObjectID is nil unless the call was one of a facet.
	ObjectID *string `json:"durableObjectId,omitempty"`

	size int
}

// Event is a request or an RPC call.
type Event struct {
	Method   string    `json:"rpcMethod,omitempty"`
	Request  *Request  `json:"request,omitempty"`
	Response *Response `json:"response,omitempty"`
}

// Request is the head of a request.
type Request struct {
	Method  string            `json:"method"`
	URL     string            `json:"url"`
	Headers map[string]string `json:"headers"`
}

// Response is the head of a response.
type Response struct {
	Status int `json:"status"`
}

// Log is a line of the console.
type Log struct {
	At      int64           `json:"timestamp"`
	Level   string          `json:"level"`
	Message json.RawMessage `json:"message"` // the list of the arguments
}

// Exception is one that the code has not caught.
type Exception struct {
	At      int64  `json:"timestamp"`
	Name    string `json:"name"`
	Message string `json:"message"`
	Stack   string `json:"stack,omitempty"`
}

var privateHeader = regexp.MustCompile(`auth|cookie|jwt|key|secret|token`)

// NewRequest returns the head of a request without the headers that may have credentials.
func NewRequest(method, url string, header map[string][]string) *Request {
	r := &Request{method, url, map[string]string{}}
	for name, values := range header {
		name = strings.ToLower(name)
		r.Headers[name] = strings.Join(values, ", ")
		if privateHeader.MatchString(name) {
			r.Headers[name] = "REDACTED"
		}
	}
	return r
}

// AddLog adds a line if there is room. args is a list in JSON. Otherwise text stands for it.
func (t *Trace) AddLog(at int64, level, text, args string) {
	if !t.take(len(level) + max(len(text), len(args))) {
		return
	}

	message := []byte(args)
	if !strings.HasPrefix(args, "[") || !json.Valid(message) {
		message, _ = json.Marshal([]string{text}) // strings cannot fail
	}
	t.Logs = append(t.Logs, Log{at, level, message})
}

// AddException adds an exception if there is room.
func (t *Trace) AddException(e Exception) {
	if t.take(len(e.Name) + len(e.Message) + len(e.Stack)) {
		t.Exceptions = append(t.Exceptions, e)
	}
}

func (t *Trace) take(n int) bool {
	if t.size+n+lineOverhead > CallLines {
		t.Truncated = true
		return false
	}
	t.size += n + lineOverhead
	return true
}

// Encode returns the argument of the handler tail, in JSON.
func (t Trace) Encode() string {
	t.Logs = append([]Log{}, t.Logs...)
	t.Exceptions = append([]Exception{}, t.Exceptions...)
	model := "stateless"
	if t.ObjectID != nil {
		model = "durableObject"
	}
	text, _ := json.Marshal([]any{struct {
		Trace
		ScriptName  *string `json:"scriptName"`
		Model       string  `json:"executionModel"`
		Diagnostics [0]any  `json:"diagnosticsChannelEvents"`
	}{Trace: t, Model: model}}) // AddLog has checked the messages
	return string(text)
}
