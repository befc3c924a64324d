package compose

import (
	"fmt"

	"github.com/ringfence/ringfence/actor/js/email"
)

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
