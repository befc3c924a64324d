package workers

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/ringfence/ringfence/actor/workers/email"
	"github.com/ringfence/ringfence/node/vault"
)

// This file and lmtp.go implement mail.Cluster.

const (
	bounceKey = "bounce-key" // in vault.Email
	// saveTime bounds the wait for a kept error to reach the disk, so that a flood of errors cannot
	// occupy all connections of the mail server.
	saveTime = 3 * time.Second
)

func (p *process) LoadBounceKey(ctx context.Context, fresh []byte) ([]byte, error) {
	c := p.findNodeClient()
	if c == nil {
		return nil, errNoCluster
	}

	// Get could miss a new key, and a valid bounce would be rejected.
	v := vault.NewClient(c, vault.Email)
	e, err := v.GetLatest(ctx, bounceKey)
	if err == nil && e == nil && fresh != nil {
		e, _, err = v.Swap(ctx, bounceKey, 0, fresh)
	}
	if err != nil || e == nil {
		return nil, err
	}
	return e.Value, nil
}

// IsUpgraded is always true in a gateway, which is upgraded after the nodes.
func (p *process) IsUpgraded() bool { return p.CheckUpgraded() == nil }

func (p *process) ListWorkers(ctx context.Context) (names []string, _ error) {
	ctx, cancel := context.WithTimeout(ctx, lookupTime)
	defer cancel()
	if err := p.follower.Refresh(ctx); err != nil { // a process that is starting knows none
		return nil, err
	}

	for _, code := range p.follower.ListStable() {
		names = append(names, code.Worker)
	}
	return names, nil
}

func (p *process) ListsEmail(ctx context.Context, address string) (bool, error) {
	return p.follower.ListsEmail(ctx, address)
}

// ReportBounce waits until the report of a loss is saved. Once the bounce is acknowledged, no other
// trace of the forward is left, and a crash would erase it.
func (p *process) ReportBounce(ctx context.Context, b email.Bounce) {
	code := p.follower.ForWorker(b.Worker, "")
	if code == nil {
		cmp.Or(p.cfg.Logger, slog.Default()).Warn("the email of a removed Worker has bounced",
			"error", errors.Join(b.Errors()...))
		return
	}

	p.NoteBounce(ctx, code, b)
	if events := p.events.Load(); events != nil && b.Loss != "" {
		ctx, cancel := context.WithTimeout(ctx, saveTime)
		defer cancel()
		events.AwaitSave(ctx)
	}
}
