package ops

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/post"
	"github.com/ringfence/ringfence/actor/host/retry"
	"github.com/ringfence/ringfence/actor/host/work"
	"github.com/ringfence/ringfence/node/admin/value"
)

// ExportedWork is what a line of an export has of an object's schedules, messages, expiry, index
// entries and older idempotency keys.
type ExportedWork struct {
	Expiry    *time.Time         `json:"expiry,omitempty"`
	Indexes   []ExportedEntry    `json:"indexes,omitempty"`
	Schedules []ExportedSchedule `json:"schedules,omitempty"`
	Messages  []ExportedMessage  `json:"messages,omitempty"`
	Hashes    [][]byte           `json:"hashed_keys,omitempty"` // see work.Hashed
	MoreWork  bool               `json:"more_work,omitempty"`   // a later line has the last three
	// CopySince marks a held copy from rewind --as, and is the time at which it was made.
	CopySince time.Time `json:"copy_since,omitzero"`
}

// ExportedEntry is an object's entry in an index.
type ExportedEntry struct {
	Index string      `json:"index"`
	By    value.Value `json:"by"`
	Value value.Value `json:"value,omitempty"`
}

// ExportedSchedule is a schedule. It has At or Cron, or else only Name and Ran.
type ExportedSchedule struct {
	Name   value.Text  `json:"name"`
	Method string      `json:"method,omitempty"`
	Arg    value.Value `json:"arg,omitempty"`
	At     time.Time   `json:"at,omitzero"`
	Cron   string      `json:"cron,omitempty"`
	Zone   string      `json:"zone,omitempty"`
	Next   time.Time   `json:"next,omitzero"` // the next run
	For    time.Time   `json:"for,omitzero"`  // the time of a cron that a retry is for
	Tries  int         `json:"tries,omitempty"`
	Since  time.Time   `json:"failing_since,omitzero"`
	Error  string      `json:"error,omitempty"`
	Ran    []time.Time `json:"ran,omitempty"` // see work.Object.MarkRun
	Cause  uint32      `json:"cause,omitempty"`
}

// ExportedMessage is a waiting message. It has no ID, because an import numbers it anew.
type ExportedMessage struct {
	To      string      `json:"to"`
	Method  string      `json:"method"`
	Arg     value.Value `json:"arg,omitempty"`
	ReplyTo string      `json:"reply_to,omitempty"`
	Tag     value.Text  `json:"tag,omitempty"`
	Cause   uint32      `json:"cause,omitempty"`
}

// lastMilli is the last time that JSON can have.
const lastMilli = 253402300799999

func exportedTime(ms int64) time.Time {
	if ms == 0 {
		return time.Time{}
	}
	return time.UnixMilli(min(ms, lastMilli)).UTC()
}

// AddExpiry adds an expiry, unless at is 0.
func (w *ExportedWork) AddExpiry(at int64) {
	if at != 0 {
		w.Expiry = new(exportedTime(at))
	}
}

// AddEntry adds an index entry.
func (w *ExportedWork) AddEntry(e work.IndexEntry) error {
	by := work.DecodeBy(e.By)
	if s, ok := by.(string); ok && !utf8.ValidString(s) {
		by = []byte(s)
	}
	b, err := actor.Marshal(by)
	if err == nil && by == nil {
		err = errors.New("it may come from a newer version")
	}
	if err != nil {
		return fmt.Errorf("cannot read the entry in the index %q: %w", e.Index, err)
	}
	w.Indexes = append(w.Indexes, ExportedEntry{e.Index, value.Value(b), e.Value})
	return nil
}

// AddSchedule adds a schedule.
func (w *ExportedWork) AddSchedule(p *work.Planned) {
	s := ExportedSchedule{Name: value.Text(p.Name), Method: p.Method, Arg: p.Arg,
		At: exportedTime(p.When.At), Cron: p.When.Spec, Zone: p.When.Zone,
		Next: exportedTime(p.Shown()), Tries: p.Failure.Tries,
		Since: exportedTime(p.Failure.Since), Error: p.Failure.Error, Cause: p.Cause()}
	if p.Failure.Tries == 0 {
		s.Since = time.Time{} // see work.Schedule.MarkSoon
	}
	if p.For < p.When.At { // see work.Object.RunEarly; an import refuses a Next before At
		s.At = exportedTime(p.For)
	}
	if p.When.At == 0 && p.For != p.Shown() {
		s.For = exportedTime(p.For)
	}
	for _, at := range p.Ran {
		s.Ran = append(s.Ran, exportedTime(at))
	}
	w.Schedules = append(w.Schedules, s)
}

// AddMessage adds a message.
func (w *ExportedWork) AddMessage(m *post.Message) {
	w.Messages = append(w.Messages,
		ExportedMessage{m.To.String(), m.Method, m.Arg, m.ReplyTo, value.Text(m.Tag), m.Cause})
}

// contents checks w, and returns what it stores. part says that its line is not the object's first.
func (w *ExportedWork) contents(part bool) (c work.Contents, err error) {
	c.More = w.MoreWork
	if part && (w.Expiry != nil || len(w.Indexes) > 0) {
		return c, errors.New("expiry and indexes belong into the first line of their object")
	}
	if !w.CopySince.IsZero() && (part || w.CopySince.UnixMilli() <= 0) {
		return c, errors.New("copy_since is invalid: want a time after 1970, in the first line " +
			"of its object")
	}
	if w.Expiry != nil {
		if c.Expiry = w.Expiry.UnixMilli(); c.Expiry <= 0 {
			return c, errors.New("the expiry is invalid: want a time after 1970, or no such field")
		}
	}
	for _, e := range w.Indexes {
		by, err := e.by()
		if err != nil {
			return c, fmt.Errorf("the entry in the index %.80q is invalid: %w", e.Index, err)
		}
		c.Indexes = append(c.Indexes, work.IndexEntry{Index: e.Index, By: by, Value: e.Value})
	}
	for i := range w.Schedules {
		p, err := w.Schedules[i].planned()
		if err != nil {
			return c, fmt.Errorf("the schedule %.60q is invalid: %w", p.Name, err)
		}
		c.Schedules = append(c.Schedules, p)
	}
	for i := range w.Messages {
		m, err := w.Messages[i].message()
		if err != nil {
			return c, fmt.Errorf("message %d is invalid: %w", i+1, err)
		}
		c.Messages = append(c.Messages, m)
	}
	for i, b := range w.Hashes {
		h, err := work.DecodeHashed(b)
		if err != nil {
			return c, fmt.Errorf("hashed key %d is invalid: %w", i+1, err)
		}
		c.Hashes = append(c.Hashes, h)
	}
	// The limits and the cron lines are checked where the host checks them.
	trial := work.Contents{Schedules: c.Schedules, Indexes: c.Indexes}
	_, err = work.Object{}.Import(&trial, work.KeepHold, post.Origin{}, time.Now().UnixMilli())
	if e, ok := errors.AsType[*actor.Error](err); ok {
		err = errors.New(e.Message)
	}
	return c, err
}

func (e *ExportedEntry) by() ([]byte, error) {
	var by any
	if len(e.By) == 0 || actor.Unmarshal(e.By, &by) != nil || by == nil {
		return nil, errors.New(`want text, an integer or {"$time":…} as "by"`)
	}
	if b, ok := by.([]byte); ok {
		by = string(b)
	}
	return work.EncodeBy(by)
}

func (s *ExportedSchedule) planned() (p work.Planned, err error) {
	p.Name, p.Method, p.Arg = string(s.Name), s.Method, s.Arg
	p.Nonce = work.MakeNonce(s.Cause, 0)
	milli := func(t time.Time) int64 {
		if t.IsZero() {
			return 0
		}
		if t.UnixMilli() <= 0 {
			err = errors.New("it has a time that is not after 1970")
		}
		return t.UnixMilli()
	}
	next := milli(s.Next)
	p.When = work.When{At: milli(s.At), Spec: s.Cron, Zone: s.Zone}
	p.For = cmp.Or(p.When.At, milli(s.For), next)
	p.Failure = retry.Failure{Tries: s.Tries, Since: milli(s.Since), Error: retry.Cut(s.Error)}
	for _, at := range s.Ran {
		p.Ran = append(p.Ran, milli(at))
	}
	switch {
	case err != nil:
	case len(p.Ran) > 0 && (p.Schedule != work.Schedule{Name: p.Name} || len(p.Arg) > 0):
		err = errors.New(`"ran" goes only with "name"`)
	case len(p.Ran) > 0:
		return p, nil
	case (p.When.At == 0) == (s.Cron == ""):
		err = errors.New(`want either "at" or "cron"`)
	case p.When.At != 0 && (s.Zone != "" || !s.For.IsZero()):
		err = errors.New(`"zone" and "for" need "cron"`)
	case p.When.At == 0 && s.Cause != 0:
		err = errors.New(`"cause" needs "at"`)
	case s.Tries < 0 || s.Tries > math.MaxInt32:
		err = fmt.Errorf("it cannot have %d tries", s.Tries)
	case next != 0 && (next < p.For || next > p.For && s.Tries == 0):
		err = errors.New(`"next" does not fit the time that it is for; leave "next" out`)
	case s.Tries > 0:
		p.Failure.Retry = next
	}
	return p, cmp.Or(err, checkMethod(s.Method, maxMethod))
}

// The longest names of methods, in bytes. That of a message travels behind post.MethodPrefix.
const (
	maxMethod        = 128
	maxMessageMethod = maxMethod - len(post.MethodPrefix)
)

func checkMethod(name string, limit int) error {
	if name == "" || len(name) > limit || strings.ContainsAny(name, "\x00\t\r\n .") {
		return fmt.Errorf("%.60q cannot name a method", name)
	}
	return nil
}

func (e *ExportedMessage) message() (m post.Message, err error) {
	m = post.Message{Method: e.Method, ReplyTo: e.ReplyTo, Tag: string(e.Tag), Arg: e.Arg,
		Cause: e.Cause}
	if m.To, err = actor.ParseID(e.To); err != nil {
		return m, fmt.Errorf(`"to": %w`, err)
	}
	var reply actor.Reply // has a result, which may be larger than an argument
	switch {
	case len(m.Arg) > post.MaxArg &&
		(actor.Unmarshal(m.Arg, &reply) != nil || len(reply.Value) > post.MaxResult ||
			len(m.Arg)-len(reply.Value) > post.MaxArg):
		err = fmt.Errorf("its argument has %d bytes, and at most 64 KiB are allowed", len(m.Arg))
	case len(m.Tag) > post.MaxTag:
		err = errors.New("its tag has more than 1 KiB")
	case m.ReplyTo != "":
		err = checkMethod(m.ReplyTo, maxMessageMethod)
	}
	return m, cmp.Or(err, checkMethod(m.Method, maxMessageMethod))
}
