package email

import (
	"cmp"
	"errors"
)

// A Bounce says that a message has failed after the relay had accepted it.
type Bounce struct {
	Worker     string    // that has sent the message
	ID         string    // tells bounces apart
	MessageID  string    // of the message that has bounced; empty if unknown
	Failed     []Failure // at least one
	IsWithheld bool      // from the handler, to end a loop

	// A forward has one of these.
	IsReturned bool   // its first sender has been told
	Loss       string // why that is impossible
}

// A Failure is a recipient that a message has not reached. Each field is empty if unknown.
type Failure struct {
	Recipient string
	Status    string // such as 5.2.2
}

// Errors returns an error for each recipient. A single one would be cut off in the history.
func (b Bounce) Errors() (all []error) {
	for _, f := range b.Failed {
		text := b.outcome(f)
		if b.MessageID != "" {
			text += "; its Message-ID is " + b.MessageID
		}
		all = append(all, errors.New(text))
	}
	return all
}

func (b Bounce) outcome(f Failure) string {
	what := " to " + cmp.Or(f.Recipient, "an unknown recipient") + " has bounced with status " +
		cmp.Or(f.Status, "unknown")
	switch {
	case b.IsReturned:
		return "a forward" + what + ", and was returned to its sender"
	case b.Loss != "":
		return "a forward" + what + ", and is lost: " + b.Loss
	case b.IsWithheld:
		return "an email" + what + ", too often for the handler email to get the bounce; stop " +
			"sending to that recipient"
	}
	return "an email" + what
}
