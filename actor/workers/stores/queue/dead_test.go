package queue

import (
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor/workers/binding"
)

func TestDeadLettersCanBeReadAndResent(t *testing.T) {
	runRig(t, `"max_retries": 0, "dead_letter_queue": "dead"`, func(r *rig) {
		ctx, dead := r.t.Context(), r.Object.Object(binding.ClassQueue, "dead")
		list := func() (all []AsideMessage) {
			check(r.t, VisitWaiting(ctx, dead, "", func(m AsideMessage) error {
				all = append(all, m)
				return nil
			}))
			return all
		}
		resend := func(id string, want int) {
			if n, err := Resend(ctx, dead, r, id); n != want || err != nil {
				r.t.Fatalf("%d messages were resent, %v; want %d", n, err, want)
			}
		}

		bodies := append(repeat("a retry", 2*asidePage), "b retry")
		r.send(bodies...)
		r.expect(time.Second, bodies...)
		letters := list()
		if len(letters) != len(bodies) {
			r.t.Fatalf("got %d letters", len(letters))
		}

		// Messages that fail again return, but are not resent again.
		resend(letters[len(bodies)-1].ID, 1)
		r.expect(time.Second, "b retry")
		resend("", len(bodies))
		r.expect(time.Second, bodies...)

		r.change(func() { r.isFixed = true })
		resend("", len(bodies))
		r.expect(time.Second, bodies...)
		if left := list(); len(left) != 0 {
			r.t.Errorf("%+v are left", left)
		}
		r.wantLeft(0)
	})
}
