package email

import "cmp"

// A Bounce says that a message has failed after the relay had accepted it.
type Bounce struct {
	Worker            string // that has sent the message
	ID                string // tells bounces apart
	MessageID         string // of the message that has bounced; empty if unknown
	Recipient, Status string // empty if unknown
	IsWithheld        bool   // from the handler, to end a loop

	// A forward has one of these.
	IsReturned bool   // its first sender has been told
	Loss       string // why that is impossible
}

func (b Bounce) Error() string {
	if b.MessageID == "" {
		return b.outcome()
	}
	return b.outcome() + "; its Message-ID is " + b.MessageID
}

func (b Bounce) outcome() string {
	what := " to " + cmp.Or(b.Recipient, "an unknown recipient") + " has bounced with status " +
		cmp.Or(b.Status, "unknown")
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
