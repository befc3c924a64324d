package preview

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
	"unicode/utf8"

	"github.com/ringfence/ringfence/actor/redact"
	"github.com/ringfence/ringfence/node/deploy"
)

const (
	maxEvents = 1000
	maxText   = 8 << 10 // of an event
)

// events keeps the newest events of a preview, without its secrets.
type events struct {
	// secrets has those of each update: old code may still run, and its objects may have stored
	// them. Only Start writes it.
	secrets atomic.Pointer[redact.Secrets]

	mu   sync.Mutex
	last int
	kept []deploy.PreviewEvent
}

func (l *events) addSecrets(secrets map[string]string) {
	l.secrets.CompareAndSwap(nil, new(redact.Secrets))
	l.secrets.Load().Update([]redact.Worker{{Secrets: secrets}})
}

func (l *events) redact(text string) string {
	return l.secrets.Load().Text(redact.Anyone, text)
}

// hide returns err, or a copy of its text if that has a secret.
func (l *events) hide(err error) error {
	if err == nil {
		return nil
	}
	if text := l.redact(err.Error()); text != err.Error() {
		return errors.New(text)
	}
	return err
}

// hideJSON returns a value without the secrets. If one was a number, or stood across the value's
// punctuation, the rest is no JSON, and becomes a string.
func (l *events) hideJSON(value json.RawMessage) json.RawMessage {
	text := l.redact(string(value))
	if text == string(value) {
		return value
	}
	if value = []byte(text); !json.Valid(value) {
		value, _ = json.Marshal(text) // a string cannot fail
	}
	return value
}

func (l *events) add(e deploy.PreviewEvent) {
	// Cut last, or the first part of a secret would stay.
	e.Text, e.Object = l.redact(e.Text), l.redact(e.Object)
	if len(e.Text) > maxText {
		e.Text = clip(e.Text, maxText) + "…"
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.last++
	e.Number, e.Time = l.last, time.Now()
	l.kept = append(l.kept[max(0, len(l.kept)+1-maxEvents):], e)
}

func (l *events) since(after int) []deploy.PreviewEvent {
	l.mu.Lock()
	defer l.mu.Unlock()
	newer := min(len(l.kept), max(0, l.last-max(after, 0)))
	return append([]deploy.PreviewEvent{}, l.kept[len(l.kept)-newer:]...)
}

func (l *events) clear() {
	l.secrets.Store(nil)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.kept = nil
}

// clip cuts text to at most n bytes, between two characters.
func clip(text string, n int) string {
	if len(text) <= n {
		return text
	}
	for i := 1; i < utf8.UTFMax && !utf8.RuneStart(text[n]); i++ {
		n--
	}
	return text[:n]
}

// logHandler makes events of what the preview's node logs about the code. The rest, such as its
// elections, is dropped. Nothing reaches the log of the real node.
type logHandler struct {
	events *events
	attrs  []slog.Attr
}

func (*logHandler) Enabled(context.Context, slog.Level) bool { return true }

func (h *logHandler) WithGroup(string) slog.Handler { return h }

func (h *logHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return &logHandler{h.events, slices.Concat(h.attrs, attrs)}
}

func (h *logHandler) Handle(_ context.Context, r slog.Record) error {
	e := deploy.PreviewEvent{Kind: deploy.PreviewLog, Level: r.Level.String(), Text: r.Message}
	var component string
	ofCode := false // only an object's own logger and the Worker's have these attributes
	for _, a := range h.attrs {
		switch a.Key {
		case "component":
			component = a.Value.String()
		case "object":
			e.Object, ofCode = a.Value.String(), true
		}
	}
	if component != "host" && component != "workers" {
		return nil
	}
	var more strings.Builder
	r.Attrs(func(a slog.Attr) bool {
		switch a.Key {
		case "worker":
			ofCode = true
		case "path":
		case "object":
			e.Object = a.Value.String()
		case "error":
			e.Kind = deploy.PreviewError
			fallthrough
		default:
			fmt.Fprintf(&more, "\n%s: %s", a.Key, a.Value.Resolve())
		}
		return true
	})
	e.Text += more.String()
	if ofCode || r.Level >= slog.LevelWarn {
		h.events.add(e)
	}
	return nil
}
