package workers

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/ringfence/ringfence/actor/workers/email"
	"github.com/ringfence/ringfence/cmd/internal/workers/mail"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/node/vault"
)

// lookupTime bounds CheckRecipient. The mail server tries again later.
const lookupTime = 10 * time.Second

var errNoCluster = errors.New("the process has not reached its cluster yet")

// CheckRecipient implements mail.Workers. A cluster on hold neither takes nor rejects mail: it may
// be a restore test, which lacks the newer addresses, and is deleted with all that it has taken.
func (p *process) CheckRecipient(ctx context.Context, address string) error {
	ctx, cancel := context.WithTimeout(ctx, lookupTime)
	defer cancel()

	lookupErr := p.bounces.CheckRecipient(ctx, address) // it waits for a process that is starting
	return cmp.Or(p.checkHold(ctx), lookupErr)
}

// checkHold returns nil only if the cluster is known not to be on hold.
func (p *process) checkHold(ctx context.Context) error {
	c := p.findNodeClient()
	if c == nil {
		return errNoCluster
	}
	// Every release lets gateways ask about this object of the vault.
	if held, err := vault.NewClient(c, vault.ACME).IsHeld(ctx); err != nil {
		return err
	} else if held {
		return mail.ErrHeld
	}
	return nil
}

// ReceiveEmail implements mail.Workers.
func (p *process) ReceiveEmail(ctx context.Context, m email.Incoming) error {
	return p.bounces.ReceiveEmail(ctx, m)
}

func (p *process) FindWorker(ctx context.Context, address string) (string, error) {
	code, err := p.follower.ForEmail(ctx, address)
	if err != nil {
		return "", err
	}
	return code.Worker, nil
}

func (p *process) RunHandler(ctx context.Context, m email.Incoming) error {
	code, err := p.follower.ForEmail(ctx, m.To)
	if err != nil {
		return err
	}
	return p.Email(ctx, code, m)
}

// DescribeEmail returns the facts for doctor and the metrics.
func (p *process) DescribeEmail() ops.WorkersEmail {
	if p.cfg.EmailStatus == nil {
		return ops.WorkersEmail{}
	}
	return p.cfg.EmailStatus()
}
