package kv

import (
	"context"
	"strings"
	"time"

	"github.com/ringfence/ringfence/actor"
)

const (
	sweepName     = "sweep"
	maxSwept      = 1000 // keys, and orphans, of one Sweep
	orphanSeconds = 10   // the delay of a Sweep for orphans
)

// scheduleSweep makes Sweep due at a time, unless it is due earlier.
func (c *change) scheduleSweep(ctx context.Context, at int64) error {
	at = max(at, c.now) // doctor would report a time long past as overdue
	if c.sweepAt != 0 && c.sweepAt <= at {
		return nil
	}
	c.sweepAt = at
	return c.state.Schedule(ctx, sweepName, actor.At(time.Unix(at, 0)), "Sweep", nil)
}

// Sweep deletes some expired keys and orphans, and schedules itself for the rest.
func (n *namespace) Sweep(ctx context.Context) error {
	if err := n.clock.AllowSweep(); err != nil {
		return err
	}
	n.sweepAt = 0
	c := n.beginChange()
	if err := c.sweepExpired(ctx); err != nil {
		return err
	}
	return c.sweepOrphans(ctx)
}

func (c *change) sweepExpired(ctx context.Context) error {
	records, err := c.storage.List(ctx, actor.ListOptions{Prefix: expiryPrefix, Limit: maxSwept + 1})
	if err != nil {
		return err
	}
	for i, record := range records {
		var at int64
		if err := record.Decode(&at); err != nil {
			return err
		}
		if at > c.now || i == maxSwept {
			return c.scheduleSweep(ctx, at)
		}
		if err := c.removeKey(ctx, strings.TrimPrefix(record.Key, nameExpiry(at, ""))); err != nil {
			return err
		}
	}
	return nil
}

func (c *change) sweepOrphans(ctx context.Context) error {
	records, err := c.storage.List(ctx, actor.ListOptions{Prefix: orphanPrefix, Limit: maxSwept + 1})
	if err != nil {
		return err
	}
	for i, record := range records {
		if c.freed >= maxFreed || i == maxSwept {
			return c.scheduleSweep(ctx, c.now)
		}
		var size int
		if err := record.Decode(&size); err != nil {
			return err
		}
		if err := c.deleteParts(ctx, record.Key[len(orphanPrefix):], size); err != nil {
			return err
		}
		if _, err := c.storage.Delete(ctx, record.Key); err != nil {
			return err
		}
	}
	return nil
}
