package web

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/tracing"
	"github.com/ringfence/ringfence/transport/client/inner"
	"github.com/ringfence/ringfence/transport/saved"
)

var jsonType = []string{"application/json"} // shared by all responses: net/http only reads it

// call answers POST /v1/objects/{class}/{key}/{method}.
func (h *handler) call(w http.ResponseWriter, r *http.Request) {
	if !allow(w, r, http.MethodPost) {
		return
	}
	t, bad := readTarget(r)
	if bad != nil {
		writeError(w, bad)
		return
	}
	id := actor.ID{Class: t.class, Key: t.key}
	if bad := h.refuseHidden(id, t.method); bad != nil {
		h.failed(w, r, t, bad)
		return
	}
	ctx, cancel, opts, bad := callOptions(r)
	if bad != nil {
		h.refuse(w, id, bad)
		return
	}
	defer cancel()
	body, ok := h.readBody(w, r)
	if !ok {
		return
	}
	defer h.budget.free(cap(body))
	arg, err := saved.ReadJSON(body)
	if err != nil && !errors.Is(err, saved.ErrEmpty) {
		bad = refusal(actor.CodeBadArgument, "the argument %v", err)
		bad.Object = id
		h.failed(w, r, t, bad)
		return
	}
	ctx, span := beginSpan(ctx, t)
	result, err := inner.Of(h.Client).CallValidJSON(ctx, id, t.method, arg, opts)
	if err != nil {
		e := asError(err)
		span.Finish(e.Code.String())
		h.failed(w, r.WithContext(ctx), t, e)
		return
	}
	span.Finish("")
	if result == nil {
		w.WriteHeader(http.StatusNoContent)
		return
	}
	if !h.budget.reserve(len(result)) {
		e := &actor.Error{Code: actor.CodeOverloaded, Outcome: actor.Ran, Object: id,
			Message: "the method ran, but too many large results are waiting for slow readers, " +
				"so this one was dropped"}
		writeError(w, e)
		return
	}
	defer h.budget.free(len(result))
	header := w.Header()
	header["Content-Type"] = jsonType
	if len(result) > 2000 { // net/http sets Content-Length itself for shorter bodies
		header["Content-Length"] = []string{strconv.Itoa(len(result))}
	}
	_, _ = w.Write(result) // an error means that the client is gone
}

// refuse answers a call that was not sent.
func (h *handler) refuse(w http.ResponseWriter, id actor.ID, e *actor.Error) {
	e.Object = id
	writeError(w, e)
}

// failed responds to a call that was refused by the cluster or returned an error. It logs the error
// with the caller's trace ID, so that operators can search for it.
func (h *handler) failed(w http.ResponseWriter, r *http.Request, t target, e *actor.Error) {
	if h.Logger.Enabled(r.Context(), slog.LevelInfo) {
		h.Logger.Info("a call over HTTP failed", "class", t.class, "key", t.key, "method", t.method,
			"error", e, "trace_id", tracing.From(r.Context()).ID())
	}
	writeError(w, withoutNames(e, t))
}

func asError(err error) *actor.Error {
	if e, ok := errors.AsType[*actor.Error](err); ok {
		return e
	}
	return &actor.Error{Code: actor.CodeInternal, Outcome: actor.MayHaveRun, Message: err.Error()}
}

var (
	quotedKey = regexp.MustCompile(`^"((?:[^"\\]|\\["\\])*)"$`)
	unescape  = strings.NewReplacer(`\"`, `"`, `\\`, `\`)
)

// unquoteKey returns the key in an Idempotency-Key header. The IETF draft writes it as a quoted
// string (RFC 8941), and most clients write it bare.
func unquoteKey(header string) string {
	if m := quotedKey.FindStringSubmatch(header); m != nil {
		return unescape.Replace(m[1])
	}
	return header
}

// callOptions reads a call's headers.
func callOptions(r *http.Request) (ctx context.Context, cancel context.CancelFunc,
	opts []actor.CallOption, bad *actor.Error) {
	ctx, cancel = r.Context(), func() {}
	if keys, ok := r.Header["Idempotency-Key"]; ok {
		if len(keys) > 1 {
			return nil, nil, nil, refusal(actor.CodeBadArgument,
				"the request has %d Idempotency-Key headers: want one", len(keys))
		}
		opts = append(opts, actor.Idempotent(unquoteKey(keys[0])))
	}
	if text := r.Header.Get("Ringfence-Timeout"); text != "" { // default: the client's Timeout
		d, err := time.ParseDuration(text)
		if err != nil || d <= 0 {
			return nil, nil, nil, refusal(actor.CodeBadArgument,
				"Ringfence-Timeout %.40q: want a positive duration, such as 250ms or 10s", text)
		}
		ctx, cancel = context.WithTimeout(ctx, d)
	}
	return ctx, cancel, opts, nil
}
