package compose

import (
	"fmt"
	"strings"

	"github.com/ringfence/ringfence/actor/workers/email"
)

// These texts are in the refusals that every delivery of an incoming message would meet again. Each
// must be too long to occur in a program's own exception, whose message would then bounce.
const (
	textLoop     = "it would continue a mail loop"
	textReturned = "it has come back from there; forward it to an address"
)

// ExplainFinal returns the reason to reject a message whose handler has failed with an exception,
// or "" if another delivery may help. The reason has no address, because the sender reads it.
//
// It goes by the text, which survives calls, and code that wraps one exception in another.
func ExplainFinal(exception string) string {
	for _, text := range []string{textLoop, textReturned} {
		if strings.Contains(exception, text) {
			cause, _, _ := strings.Cut(text, ";") // the remedy is not for the sender
			return "cannot handle the message: " + cause
		}
	}
	return ""
}

// An Omission says why a reply or a forward sends nothing. The handler does not fail, because the
// cause is in the incoming message, which it may have yet to store.
type Omission string

func (o Omission) Error() string { return string(o) }

// CodeLoop is the code of the refusal to continue a mail loop.
const CodeLoop = "E_RECIPIENT_SUPPRESSED"

func refuse(code, format string, args ...any) error {
	return &email.Error{Code: code, Text: fmt.Sprintf(format, args...)}
}

func invalid(format string, args ...any) error {
	return refuse("E_VALIDATION_ERROR", format, args...)
}

var (
	errHeaders    = invalid("invalid headers set")
	errAttachment = invalid("invalid attachment")

	// ErrTooLarge refuses a message for its size.
	ErrTooLarge = refuse("E_CONTENT_TOO_LARGE", "cannot send the message: it may have %d MiB when "+
		"encoded, or %d MiB if the binding lists its destinations; send a link to large files",
		maxSize>>20, email.MaxIncoming>>20)
)
