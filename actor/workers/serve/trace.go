package serve

import (
	"cmp"
	"context"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/ringfence/ringfence/actor/host/tail"
	"github.com/ringfence/ringfence/actor/tracing"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/actor/workers/traffic"
)

// trace is the handler of a request's logger, and makes its records. The first has the lines up to
// the response. Each later line gets one of its own, because a stream or a socket may last for
// hours.
//
// A record has the Worker's name as its class, and the path as its key. It leaves out the query,
// which often has a token.
type trace struct {
	h                    *handler
	worker, method, path string
	host                 string // empty unless the event is an HTTP request
	came                 time.Time
	program              *program.Program // nil for a service, whose requests the runtime counts
	chain                []string         // the caller of a service
	rpc                  bool
	isAsset              bool
	isMaintenance        bool
	batch                int // the number of a queue's messages
	emailSize            int64
	span                 *traffic.Span // nil for a service, or if the request is not sampled
	status               int           // end sets these two
	took                 time.Duration

	mu    sync.Mutex // nothing is locked under it
	ended bool
	lines *tail.Lines // not yet redacted; nil until needed, since most requests log nothing
	erred bool        // one of the lines is an error
}

// Bounds of what one request logs into its record.
const (
	traceText = tail.EventBytes / 2
	tracePath = 256
	// Each line searches so much of the path for secrets. A visitor may send far more.
	searchedPath = 4 << 10
)

// newTrace also returns r with the context of its span.
func (h *handler) newTrace(p *program.Program, r *http.Request) (*trace, *http.Request) {
	t := h.beginTrace(p.Worker, r.Method, r.URL.EscapedPath())
	t.host = cmp.Or(r.Host, "localhost")
	ctx, span := traffic.BeginRequest(r.Context(), p, r.Method)
	t.program, t.span = p, span
	if tracing.Enabled() {
		r = r.WithContext(ctx)
	}
	return t, r
}

func (h *handler) beginTrace(worker, method, path string) *trace {
	return &trace{h: h, worker: worker, method: method[:min(len(method), searchedPath)],
		path: path[:min(len(path), searchedPath)], came: time.Now(), chain: []string{}}
}

// cutText returns at most n bytes. It redacts first: a secret that is cut would not be found.
func (t *trace) cutText(text string, n int) string {
	if text = t.h.Secrets.Text(t.worker, text); len(text) > n {
		text = strings.Clone(text[:n]) // a kept record must not hold the rest in memory
	}
	return strings.ToValidUTF8(text, "")
}

func (t *trace) watched() bool {
	return t.h.Record != nil && (t.h.Watched == nil || t.h.Watched())
}

func (t *trace) Enabled(ctx context.Context, l slog.Level) bool {
	return t.h.Record != nil || t.h.Logger.Enabled(ctx, l)
}

// The runtime logs only text.
func (t *trace) WithAttrs([]slog.Attr) slog.Handler { return t }
func (t *trace) WithGroup(string) slog.Handler      { return t }

func (t *trace) writeLine(ctx context.Context, level slog.Level, text string, more ...any) {
	if !t.h.Logger.Enabled(ctx, level) {
		return
	}
	attrs := append([]any{"worker", t.worker, "path", t.cutText(t.path, tracePath)}, more...)
	if c := tracing.From(ctx); c != nil {
		attrs = append(attrs, "trace_id", c.ID())
	}
	t.h.Logger.Log(ctx, level, text, attrs...)
}

func (t *trace) Handle(ctx context.Context, line slog.Record) error {
	t.writeLine(ctx, line.Level, line.Message)
	if t.h.Record == nil {
		return nil
	}

	l := tail.Log{At: line.Time.UTC(), Level: tail.Level(line.Level), Msg: line.Message}
	if len(l.Msg) > traceText {
		l.Msg = t.cutText(l.Msg, traceText)
	}
	isError := line.Level >= slog.LevelError
	isUncaught := tail.IsUncaught(ctx)
	isApart, earlier := t.add(l, isError, isUncaught)
	if !isApart || !isError && !t.watched() {
		return nil
	}

	l.Attrs = map[string]any{}
	r := t.record(ctx, "task")
	r.At = l.At
	r.Logs = t.redact([]tail.Log{l})
	r.Earlier = t.redact(earlier)
	if isUncaught {
		r.SetUncaught(r.Logs[0].Msg)
	}
	t.h.Record(r, isError)
	return nil
}

// add gathers a line, and reports whether it needs a record of its own, as each does after the
// first record. For such an error, it returns the lines before it.
func (t *trace) add(l tail.Log, isError, isUncaught bool) (isApart bool, earlier []tail.Log) {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case !t.ended && !isUncaught:
		t.erred = t.erred || isError
		t.openLines().Add(l, tail.EventBytes)
	case isError:
		earlier = t.openLines().Logs()
	default:
		t.openLines().Add(l, tail.LastingBytes)
	}
	return t.ended || isUncaught, earlier
}

// openLines needs mu.
func (t *trace) openLines() *tail.Lines {
	if t.lines == nil {
		t.lines = new(tail.Lines)
	}
	return t.lines
}

// endLines makes further lines late. It returns the lines so far, or nil if they are not wanted and
// have no error.
func (t *trace) endLines(wanted bool) []tail.Log {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.ended = true
	if !wanted && !t.erred {
		return nil
	}
	return t.openLines().Logs()
}

// redact hides the secrets in logs. Most lines never reach a record, and need not pay for that.
func (t *trace) redact(logs []tail.Log) []tail.Log {
	for i := range logs {
		logs[i].Msg = t.cutText(logs[i].Msg, traceText)
	}
	return logs
}

func (t *trace) record(ctx context.Context, kind string) *tail.Record {
	return &tail.Record{At: t.came.UTC(), Class: t.worker, Worker: t.worker, Kind: kind,
		Host:   t.cutText(t.host[:min(len(t.host), searchedPath)], tracePath),
		Key:    strings.TrimPrefix(t.cutText(t.path, tracePath), "/"),
		Method: t.cutText(t.method, tracePath), Outcome: tail.OK, Chain: t.chain,
		Logs: []tail.Log{}, Trace: tracing.From(ctx).ID()}
}

// countBrokenStream counts the request as an error, unless end has done so for its status.
func (t *trace) countBrokenStream(status int, err error) {
	if status < http.StatusBadRequest && !t.isAsset {
		t.h.Runtime.Traffic().NoteBrokenResponse(t.program, t.came.Add(t.took), t.errorText(err))
	}
	if status < http.StatusInternalServerError {
		t.h.Runtime.Traffic().CountLateError(t.program, traffic.Request)
	}
}

// hangTime is how long a client must have waited in vain for its request to count as failed.
// Otherwise doctor would miss a site that never answers.
const hangTime = 10 * time.Second

// end notes the status of the response, or why there is none.
func (t *trace) end(ctx context.Context, status int, err error) {
	left := err != nil && ctx.Err() != nil
	t.status, t.took = status, time.Since(t.came)
	if left {
		t.status = traffic.StatusLeft
	}

	meter := t.h.Runtime.Traffic()
	meter.Count(t.program, traffic.Request, t.took, t.status >= http.StatusInternalServerError)
	meter.NoteVisit(t.worker, t.status, t)
	switch {
	case t.isMaintenance:
		meter.NoteMaintenance(t.program, t.came.Add(t.took))
	case !left && !t.isAsset: // assets are served even if the code is broken
		meter.NoteResponse(t.program, t.came.Add(t.took), status, t.errorText(err))
	case left && t.took >= hangTime:
		meter.NoteResponse(t.program, t.came.Add(t.took), status, "no response until the client left")
	}
	t.span.Finish(status, err)
	t.report(ctx, status, err)
}

// errorText is for doctor, whose findings readers see too.
func (t *trace) errorText(err error) string {
	if err == nil {
		return ""
	}
	return tail.FindPathTokens(t.path).Hide(t.h.Secrets.Text(t.worker, err.Error()))
}

// Visit implements traffic.Visitor.
func (t *trace) Visit() traffic.Visit {
	cut := func(text string) string {
		// What is short may still be a part of the whole request line, with its query.
		return strings.Clone(t.cutText(text[:min(len(text), searchedPath)], tracePath))
	}
	return traffic.Visit{At: t.came.UTC(), Worker: t.worker, Version: t.program.Version,
		Method: cut(t.method), Host: cut(t.host), Path: cut(t.path), Status: t.status, Took: t.took}
}

// report logs a failure, and makes the first record.
func (t *trace) report(ctx context.Context, status int, err error) {
	left := err != nil && ctx.Err() != nil
	failed := err != nil && !left
	kind, level, text := "request", slog.LevelError, "a request has failed"
	if t.rpc { // as for an object, an exception may be an ordinary result
		kind, level, text = "call", slog.LevelInfo, "a call has failed"
	}
	if failed {
		t.writeLine(ctx, level, text, "error", err)
	}
	if t.host == "" || left {
		status = 0
	}
	logs := t.endLines(failed || status >= http.StatusInternalServerError || t.watched())
	if t.h.Record == nil || logs == nil {
		return
	}

	r := t.record(ctx, kind)
	r.Batch = t.batch
	r.EmailSize = t.emailSize
	r.Run = time.Since(t.came).Microseconds()
	if failed && !t.erred && !t.watched() {
		r.Earlier = t.redact(logs) // only the history needs them
	} else {
		r.Logs = t.redact(logs)
	}
	switch {
	case left:
		r.Outcome, r.Error = tail.Deadline, new("the client has left")
	case failed:
		text := t.cutText(err.Error(), traceText)
		first, _, more := strings.Cut(text, "\n")
		r.Outcome, r.Error = tail.Failed, &first
		if more {
			r.Logs = append(r.Logs, tail.Log{At: time.Now().UTC(), Level: "error", Msg: text,
				Attrs: map[string]any{}, Thrown: t.rpc})
		}
	}
	r.SetStatus(status)
	t.h.Record(r, failed)
}
