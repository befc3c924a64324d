package inbox

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"

	"github.com/ringfence/ringfence/actor/workers/email"
)

// ListPath is where the test kits in users' projects read the messages.
const ListPath = "/cdn-cgi/ringfence/emails"

// The oldest message makes room. The newest stays, whatever its size.
const (
	maxMessages = 1000
	maxBytes    = 16 << 20
)

// Inbox is an email.Relay without a network. It is safe for concurrent use.
type Inbox struct {
	log *slog.Logger

	mu    sync.Mutex
	kept  []email.Message
	bytes int
}

// New returns an Inbox that shows each message in a log.
func New(log *slog.Logger) *Inbox { return &Inbox{log: log} }

// Send implements email.Relay.
func (b *Inbox) Send(_ context.Context, m email.Message) error {
	b.keep(m)

	d := decode(m)
	attrs := []any{"from", d.From, "to", strings.Join(d.To, ", "), "subject", d.Subject}
	for _, a := range d.Attachments {
		attrs = append(attrs, "attachment", fmt.Sprintf("%s (%d bytes)", a.Filename, a.Size))
	}
	if d.Text != "" {
		attrs = append(attrs, "text", d.Text)
	} else if d.HTML != "" {
		attrs = append(attrs, "html", d.HTML)
	}
	b.log.Warn("an email is shown, and not sent", attrs...)
	return nil
}

func (b *Inbox) keep(m email.Message) {
	b.mu.Lock()
	defer b.mu.Unlock()

	b.kept = append(b.kept, m)
	b.bytes += len(m.Raw)
	for len(b.kept) > maxMessages || b.bytes > maxBytes && len(b.kept) > 1 {
		b.bytes -= len(b.kept[0].Raw)
		b.kept = slices.Delete(b.kept, 0, 1)
	}
}

// ServeHTTP lists the messages as JSON, the oldest first.
func (b *Inbox) ServeHTTP(w http.ResponseWriter, _ *http.Request) {
	b.mu.Lock()
	kept := slices.Clone(b.kept)
	b.mu.Unlock()

	all := []*decoded{}
	for _, m := range kept {
		all = append(all, decode(m))
	}
	writeJSON(w, http.StatusOK, all)
}

func writeJSON(w http.ResponseWriter, status int, v any) {
	var text strings.Builder
	e := json.NewEncoder(&text)
	e.SetEscapeHTML(false)
	_ = e.Encode(v) // it has no value that could fail

	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	fmt.Fprint(w, strings.TrimSuffix(text.String(), "\n"))
}
