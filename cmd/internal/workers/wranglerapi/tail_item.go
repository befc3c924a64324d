package wranglerapi

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/ringfence/ringfence/actor/host/tail"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/transport/subscription"
)

// traceItem is an event in Cloudflare's form. Wrangler tells the kinds by the fields of Event.
type traceItem struct {
	Worker     string           `json:"scriptName,omitempty"`
	Entrypoint string           `json:"entrypoint,omitempty"`
	Object     string           `json:"durableObjectId,omitempty"` // its key
	Outcome    string           `json:"outcome"`
	At         int64            `json:"eventTimestamp"`
	WallTime   int64            `json:"wallTime"`
	Event      map[string]any   `json:"event"`
	Logs       []traceLog       `json:"logs"`
	Exceptions []traceException `json:"exceptions"`

	method string // of a request
}

type traceLog struct {
	Level   string `json:"level"`
	Message []any  `json:"message"`
	At      int64  `json:"timestamp"`
}

type traceException struct {
	Name    string `json:"name"`
	Message string `json:"message"`
	At      int64  `json:"timestamp"`
}

// makeNotice returns the only kind of item whose text Wrangler prints as it is.
func makeNotice(format string, args ...any) *traceItem {
	return &traceItem{Outcome: "ok", At: time.Now().UnixMilli(), Logs: []traceLog{},
		Exceptions: []traceException{},
		Event:      map[string]any{"type": "overload", "message": fmt.Sprintf(format, args...)}}
}

// convertRecord returns nil for an event that is still running, since another record follows.
func convertRecord(worker string, r *tail.Record) *traceItem {
	item := &traceItem{Worker: worker, Outcome: "exception", At: r.At.UnixMilli(),
		WallTime: (r.Wait + r.Run + r.Gate) / 1000, Logs: []traceLog{},
		Exceptions: []traceException{}}
	switch r.Outcome {
	case tail.Running:
		return nil
	case tail.OK:
		item.Outcome = "ok"
	case tail.Deadline, tail.Moved:
		item.Outcome = "canceled"
	}
	if r.Class == worker {
		item.describeWorkerEvent(r)
	} else {
		item.describeObjectEvent(r)
	}
	for _, l := range r.Logs {
		line := traceLog{l.Level, []any{l.Msg}, l.At.UnixMilli()}
		if l.Level == "info" { // records do not tell console.info from console.log
			line.Level = "log"
		}
		if len(l.Attrs) > 0 {
			line.Message = append(line.Message, l.Attrs)
		}
		item.Logs = append(item.Logs, line)
	}
	if r.Error != nil && item.Outcome == "exception" {
		text := strings.TrimPrefix(strings.TrimPrefix(*r.Error, "Uncaught "), "(in promise) ")
		name, message, ok := strings.Cut(text, ": ")
		if !ok || !strings.HasSuffix(name, "Error") || strings.Contains(name, " ") {
			name, message = "Error", text
		}
		item.Exceptions = append(item.Exceptions,
			traceException{name, message, item.At + item.WallTime})
	}
	return item
}

func (item *traceItem) describeWorkerEvent(r *tail.Record) {
	url := "https://" + r.Host + "/" + r.Key // records have neither the scheme nor the query
	switch {
	case r.Kind == "task": // a line after the event's end, which must not count as another event
		if r.Host == "" {
			url = r.Key
		}
		item.describeCall(r.Class, "waitUntil ("+r.Method+" "+url+")")
	case r.Kind == "call":
		item.describeCall(cmp.Or(r.Key, r.Class), r.Method)
	case r.Host != "":
		item.method = r.Method
		item.Event = map[string]any{
			"request": map[string]any{"method": r.Method, "url": url, "headers": struct{}{}}}
	case r.Method == program.Scheduled:
		item.Event = map[string]any{"cron": r.Key, "scheduledTime": item.At}
	case r.Method == program.Queue:
		item.Event = map[string]any{"queue": r.Key, "batchSize": r.Batch}
	case r.Method == program.Email && len(r.Chain) > 0:
		item.Event = map[string]any{"mailFrom": r.Chain[0], "rcptTo": r.Key, "rawSize": r.EmailSize}
	case r.Method == program.Workflow:
		item.describeCall(r.Key, "run")
	default:
		item.describeCall(r.Class, r.Method)
	}
	if r.Status != 0 {
		item.Event["response"] = map[string]int{"status": r.Status}
	}
}

func (item *traceItem) describeObjectEvent(r *tail.Record) {
	item.Object = r.Key
	// Wrangler prints Cloudflare's own form of a socket's event as "Unknown Event".
	describeSocket := func(handler, kind string) {
		item.describeCall(r.Class, handler)
		item.Event["getWebSocketEvent"] = map[string]string{"webSocketEventType": kind}
	}
	switch r.Kind {
	case "alarm":
		item.Entrypoint, item.Event = r.Class, map[string]any{"scheduledTime": r.At}
	case subscription.MethodOpen:
		item.describeCall(r.Class, "fetch")
	case subscription.MethodMessage:
		describeSocket("webSocketMessage", "message")
	case subscription.MethodClosed:
		describeSocket("webSocketClose", "close")
	default:
		item.describeCall(r.Class, cmp.Or(r.Method, r.Kind))
	}
	if r.Status != 0 {
		item.Event["response"] = map[string]int{"status": r.Status}
	}
}

func (item *traceItem) describeCall(entrypoint, method string) {
	item.Entrypoint, item.Event = entrypoint, map[string]any{"rpcMethod": method}
}

// tailFilter has those of Wrangler's filters for which records have the facts.
type tailFilter struct {
	Rate     float64  `json:"sampling_rate"` // 0: all
	Outcomes []string `json:"outcome"`
	Methods  []string `json:"method"`
	Query    string   `json:"query"` // the nodes search for it
}

// maxFilter bounds a tailFilter in JSON, which is part of a URL.
const maxFilter = 2 << 10

// encodeFilter checks Wrangler's filters, and returns a tailFilter in JSON.
func encodeFilter(filters []map[string]json.RawMessage) (string, error) {
	flags := map[string]string{"header": "--header", "client_ip": "--ip",
		"scriptVersion": "--version-id"}
	all := map[string]json.RawMessage{}
	for _, f := range filters {
		for _, name := range slices.Sorted(maps.Keys(f)) {
			if !slices.Contains([]string{"sampling_rate", "outcome", "method", "query"}, name) {
				return "", fmt.Errorf("cannot filter by %.50s: Ringfence does not record that; "+
					"log it, and use --search", cmp.Or(flags[name], name))
			}
			if all[name] != nil {
				return "", fmt.Errorf("cannot filter by %s twice; give it once", name)
			}
			all[name] = f[name]
		}
	}
	var f tailFilter
	b, err := json.Marshal(all)
	if err == nil {
		err = json.Unmarshal(b, &f)
	}
	switch {
	case err != nil:
		return "", fmt.Errorf("cannot read the filters: %w", err)
	case len(b) > maxFilter:
		return "", fmt.Errorf("cannot use filters of over %d bytes; shorten --search", maxFilter)
	case f.Rate < 0 || f.Rate > 1:
		return "", fmt.Errorf("cannot sample at the rate %v; choose one between 0 and 1", f.Rate)
	}
	return string(b), nil
}

func (f *tailFilter) selects(item *traceItem) bool {
	hasMethod := func(m string) bool { return strings.EqualFold(m, item.method) }
	return (len(f.Outcomes) == 0 || slices.Contains(f.Outcomes, item.Outcome)) &&
		(len(f.Methods) == 0 || slices.ContainsFunc(f.Methods, hasMethod)) &&
		(f.Rate == 0 || rand.Float64() < f.Rate)
}
