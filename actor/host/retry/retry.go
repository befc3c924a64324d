package retry

import (
	"encoding/binary"
	"errors"
	"strings"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/ring/util/decode"
)

const (
	firstDelay   = 1000
	longestDelay = 5 * 60 * 1000
	maxText      = 1 << 10 // bytes that are kept of an error's text
)

// IsResult reports whether err has a name from actor.Fail, and so is not retried.
func IsResult(err error) bool {
	e, ok := errors.AsType[*actor.Error](err)
	return ok && e != nil && e.Code == actor.CodeApp && e.App != ""
}

// Delay returns how long to wait after so many failed tries: 1, 2, 4 … seconds, at most 5 minutes,
// and up to a quarter more. jitter is in [0, 1).
func Delay(tries int, jitter float64) int64 {
	d := min(int64(firstDelay)<<min(max(tries-1, 0), 16), longestDelay)
	return d + int64(float64(d)/4*jitter)
}

// Failure says how something has failed. The zero value means that it has not.
type Failure struct {
	Tries int    // failed tries in a row
	Since int64  // the first of them
	Retry int64  // the next try
	Error string // of the last try
}

// After returns the Failure after one more try has failed at now.
func (f Failure) After(now int64, text string, jitter float64) Failure {
	if f.Tries++; f.Tries == 1 || f.Since > now { // an earlier clock was ahead
		f.Since = now
	}
	f.Retry, f.Error = now+Delay(f.Tries, jitter), Cut(text)
	return f
}

// Cut returns as much of an error's text as is stored.
func Cut(text string) string {
	if len(text) > maxText {
		text = text[:maxText-len("…")] + "…"
	}
	return strings.ToValidUTF8(text, "?")
}

// Append appends the stored form.
func (f *Failure) Append(b []byte) []byte {
	for _, n := range [...]int64{int64(f.Tries), f.Since, f.Retry, int64(len(f.Error))} {
		b = binary.AppendUvarint(b, uint64(n))
	}
	return append(b, f.Error...)
}

// Read reads what Append has written.
func Read(d *decode.Reader) Failure {
	return Failure{Tries: int(d.Uvarint()), Since: int64(d.Uvarint()), Retry: int64(d.Uvarint()),
		Error: string(d.Bytes())}
}
