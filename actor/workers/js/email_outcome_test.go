package js_test

import (
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/actor/workers/traffic"
)

func TestARejectionCountsOnlyIfItEndsRetries(t *testing.T) {
	withMailSite(t, func(s site, _ *mailRelay) {
		s.rt.Traffic().Keep([]*program.Program{s.program})
		want := func(succeeded, failed, sources int) {
			t.Helper()
			var got traffic.Period // virtual time stands still, so there is only one
			for _, o := range s.rt.Traffic().Outcomes() {
				if o.Email == traffic.EmailReceived {
					got = o.Periods[0]
				}
			}
			if got.Succeeded != succeeded || got.Failed != failed || len(got.Sources) != sources ||
				strings.Contains(got.Error, "@") || strings.Contains(got.Error, s.program.Secrets["KEY"]) {
				t.Errorf("got %+v, want +%d -%d from %d", got, succeeded, failed, sources)
			}
		}

		const doubtful = `if (!shared.isSure) throw new Error(request.from + " " + env.KEY)
			request.setReject("spam")`
		s.wantMail(`request.setReject("spam")`, "rejected")
		want(0, 0, 0)
		s.wantMail(doubtful, "deferred")
		s.wantMail(doubtful, "deferred")
		s.wantMail(`null.x`, "deferred")
		s.wantMail(`request.setReject("spam")`, "rejected")
		want(0, 3, 2)
		s.wantMail(`shared.isSure = true`, "accepted")
		s.wantMail(doubtful, "rejected")
		want(2, 3, 2)
	})
}
