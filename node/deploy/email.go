package deploy

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/ringfence/ringfence/actor/workers/email"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/actor/workers/traffic"
	"github.com/ringfence/ringfence/node/ops"
)

// recipientTime bounds the search for a recipient's Worker. The mail server tries again later.
const recipientTime = 10 * time.Second

// AnnounceLMTP tells deployments that this node or gateway takes mail for some domains. Call it
// before the Follower runs.
func (f *Follower) AnnounceLMTP(domains email.Domains) { f.emailDomains = domains }

// Meter returns the engine's, in which the LMTP port notes its outcomes. Call it after SetEngine.
func (f *Follower) Meter() *traffic.Meter { return f.findMeter() }

func (f *Follower) describeEmail() ops.WorkersEmail {
	if e, ok := f.engine.(emailReporter); ok {
		return e.DescribeEmail()
	}
	return ops.WorkersEmail{}
}

// ForEmail returns the Program that gets a message for a recipient. In a gradual rollout, each call
// draws a version. The error is an *email.Rejection only if no Worker has the address.
//
// It reads the newest table first. A bounce cannot be undone, and an older table may lack the
// address, or name a Worker that rejects what is no longer its mail.
func (f *Follower) ForEmail(ctx context.Context, recipient string) (*program.Program, error) {
	ctx, cancel := context.WithTimeout(ctx, recipientTime)
	defer cancel()
	if err := f.Refresh(ctx); err != nil {
		return nil, err
	}

	v := f.view.Load()
	if v == nil || v.table.Head.Number == 0 { // a new cluster may be waiting for its import
		return nil, errors.New("no Worker is deployed yet")
	}
	to := v.workers[v.recipients.Find(recipient)]
	if to == nil {
		return nil, &email.Rejection{Reason: "no such address"}
	}
	return to.pick(func() int { return bucketOf("") }), nil
}

// ListsEmail reports whether a Worker has an address itself, and not through a catch-all.
func (f *Follower) ListsEmail(ctx context.Context, address string) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, recipientTime)
	defer cancel()
	if err := f.Refresh(ctx); err != nil {
		return false, err
	}

	v := f.view.Load()
	return v != nil && v.recipients[strings.ToLower(address)] != "", nil
}
