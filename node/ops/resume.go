package ops

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/store/overdue"
	"github.com/ringfence/ringfence/transport"
)

// Holds describes the work that waits until an operator resumes it.
type Holds struct {
	// Shards are held as a whole, except for the classes in Resumed and single resumed objects.
	Shards  int       `json:"shards" msgpack:"shards"`
	Since   time.Time `json:"since,omitzero" msgpack:"since"`
	Resumed []string  `json:"resumed,omitempty" msgpack:"resumed"`
	// Objects have a hold of their own. Examples names some of them.
	Objects  int      `json:"objects" msgpack:"objects"`
	Examples []string `json:"examples,omitempty" msgpack:"examples"`
}

const holdExamples = 10

// MergeHolds returns the sum of the holds of different shards. nil means that nothing is held.
func MergeHolds(a, b *Holds) *Holds {
	if b == nil || b.Shards == 0 && b.Objects == 0 {
		return a
	}
	if a == nil {
		a = new(Holds)
	}
	sum := &Holds{Shards: a.Shards + b.Shards, Objects: a.Objects + b.Objects,
		Since: pickEarlier(a.Since, b.Since), Examples: slices.Concat(a.Examples, b.Examples)}
	slices.Sort(sum.Examples)
	sum.Examples = sum.Examples[:min(len(sum.Examples), holdExamples)]
	if a.Shards == 0 {
		a, b = b, a
	}
	for _, class := range a.Resumed { // a class is resumed only once no shard holds it
		if b.Shards == 0 || slices.Contains(b.Resumed, class) {
			sum.Resumed = append(sum.Resumed, class)
		}
	}
	return sum
}

// pickEarlier returns the earlier time, where zero is none.
func pickEarlier(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		a = b
	}
	return a.UTC()
}

// ResumeRequest asks the owner of one shard to end holds. It may be repeated, and shifts only once.
type ResumeRequest struct {
	Scope  string `json:"scope,omitempty"` // Class/key, a class, or empty for all
	Shard  *int   `json:"shard,omitempty"` // required unless Scope is an object
	Shift  bool   `json:"shift,omitempty"`
	DryRun bool   `json:"dry_run,omitempty"`
}

// ResumeTime is how long an owner may need for a ResumeRequest.
const ResumeTime = 10 * time.Second

// ParseScope parses the Scope of a ResumeRequest.
func ParseScope(scope string) (actor.ID, error) {
	switch {
	case scope == "":
		return actor.ID{}, nil
	case strings.Contains(scope, "/"):
		return actor.ParseID(scope)
	}
	return actor.ID{Class: scope}, hosting.ValidateClass(scope)
}

// Resumed says what resuming has done, or would do.
type Resumed struct {
	Held bool `json:"held"` // something in the scope was held
	// Expiries and Waits count the shifted deadlines.
	Expiries int `json:"expiries"`
	Waits    int `json:"waits"`

	// Only a dry run finds these. The work is overdue before any shift.
	Since        time.Time       `json:"since,omitzero"` // of the oldest hold
	Overdue      []overdue.Count `json:"overdue,omitempty"`
	OverdueWaits int             `json:"overdue_waits,omitempty"`

	// CopyCount counts the copies from rewind --as that stay held, because the scope does not name
	// them. Copies names up to 100.
	CopyCount int      `json:"copy_count,omitempty"`
	Copies    []string `json:"copies,omitempty"`
}

const namedCopies = 100

// Add adds the result of other objects.
func (r *Resumed) Add(o Resumed) {
	tally := overdue.Tally{}
	for _, c := range slices.Concat(r.Overdue, o.Overdue) {
		tally.Add(c)
	}
	copies := slices.Concat(r.Copies, o.Copies)
	slices.Sort(copies)
	*r = Resumed{r.Held || o.Held, r.Expiries + o.Expiries, r.Waits + o.Waits,
		pickEarlier(r.Since, o.Since), tally.List(), r.OverdueWaits + o.OverdueWaits,
		r.CopyCount + o.CopyCount, copies[:min(len(copies), namedCopies)]}
}

// ResumeResponse is the response to a ResumeRequest.
type ResumeResponse struct {
	Resumed
	Next *int `json:"next,omitempty"` // the Shard of the next request; nil at the end
	// KeepsCopies is always true: the owner releases a copy only if the scope names it.
	KeepsCopies bool `json:"keeps_copies,omitempty"`
}

// Resume ends the holds of a scope in all shards. progress may be nil.
func (c *Client) Resume(ctx context.Context, q ResumeRequest,
	progress func(shard int)) (sum Resumed, _ error) {
	ctx = transport.WithAttemptTimeout(ctx, ResumeTime)
	for q.Shard = new(0); q.Shard != nil; {
		if progress != nil {
			progress(*q.Shard)
		}
		part, err := askJSON[ResumeResponse](ctx, c, "resume", &q)
		switch {
		case err != nil && !q.DryRun && (sum.Held || Passes(err) || ctx.Err() != nil):
			return sum, fmt.Errorf("%w: %w; repeat the command, which shifts nothing twice",
				ErrMayHaveRun, err)
		case err != nil:
			return sum, err
		}
		sum.Add(part.Resumed)
		q.Shard = part.Next
	}
	return sum, nil
}
