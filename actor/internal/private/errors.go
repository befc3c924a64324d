package private

import "fmt"

// MovedText is the text of actor.ErrMoved. It is the same as in Cloudflare's Durable Objects.
const MovedText = "cannot access storage because object has moved to a different machine"

// Refusal is the error of actor.Refuse.
type Refusal struct {
	Status int
	Text   string
}

func (r *Refusal) Error() string {
	return fmt.Sprintf("refused with status %d: %s", r.Status, r.Text)
}

// NoRetry is the error of actor.NoAlarmRetry.
type NoRetry struct{ Reason error }

func (e *NoRetry) Error() string { return e.Reason.Error() }
func (e *NoRetry) Unwrap() error { return e.Reason }
