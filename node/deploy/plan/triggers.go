package plan

import (
	"errors"
	"fmt"
	"slices"

	"github.com/ringfence/ringfence/actor/workers/binding"
)

// checkTriggers refuses an invalid cron expression, and a second consumer of a queue.
func (d *draft) checkTriggers(v *Version) error {
	var errs []error
	for _, b := range v.External {
		switch b.Kind {
		case binding.Cron:
			if _, err := binding.ParseCron(b.Target); err != nil {
				errs = append(errs, fmt.Errorf("invalid cron expression %.60q: %w", b.Target, err))
			}
		case binding.Consumer:
			other := d.findOtherConsumer(b.Target)
			if other != "" && d.dev { // a refusal would keep dev from updating that Worker next
				d.warn("the Worker %s also consumes the queue %s, which deploy refuses", other,
					b.Target)
			} else if other != "" && !d.c.Scope.Has(other) { // a deployer may not learn its name
				errs = append(errs, fmt.Errorf("another Worker consumes the queue %s already; %w",
					b.Target, ErrScope))
			} else if other != "" {
				errs = append(errs, fmt.Errorf("the Worker %s consumes the queue %s already; first "+
					"deploy it without that consumer", other, b.Target))
			}
		}
	}
	return errors.Join(errs...)
}

// warnOfRemovedTriggers names the triggers that the new stable version lacks. Cloudflare keeps the
// cron triggers if a file has no list of them, and a trigger that stops causes no error.
func (d *draft) warnOfRemovedTriggers() {
	old, next := d.table.Workers[d.Worker.Name], d.Worker.stable()
	if d.dev || old == nil || old.stable() == nil || next == nil {
		return
	}
	for _, b := range old.stable().External {
		same := func(n binding.Binding) bool { return n.Kind == b.Kind && n.Target == b.Target }
		isTrigger := b.Kind == binding.Cron || b.Kind == binding.Consumer
		if isTrigger && !slices.ContainsFunc(next.External, same) {
			d.warn("%s is removed, because version %s does not have it", b.Describe(), next.ID)
		}
	}
}

// warnOfLostOrder names the queues whose batches begin to overlap. A consumer may have come to
// rely on the order.
func (d *draft) warnOfLostOrder() {
	var before []binding.Binding
	if old := d.table.Workers[d.Worker.Name]; old != nil && old.stable() != nil {
		before = old.stable().External
	}
	next := d.Worker.stable()
	if next == nil {
		return
	}
	for _, b := range next.External {
		overlapped := slices.ContainsFunc(before, func(old binding.Binding) bool {
			return old.Target == b.Target && old.FindConcurrency() > 1
		})
		if n := b.FindConcurrency(); n > 1 && !overlapped {
			d.warn("the queue %s now runs up to %d batches at a time, so the order of its "+
				"messages is no longer kept; to keep it, set max_concurrency to 1", b.Target, n)
		}
	}
}

func (d *draft) findOtherConsumer(queue string) (worker string) {
	consumes := func(b binding.Binding) bool { return b.Kind == binding.Consumer && b.Target == queue }
	for _, name := range keys(d.table.Workers) {
		for _, v := range d.table.Workers[name].Running() {
			if name != d.Worker.Name && !d.removes(name) && slices.ContainsFunc(v.External, consumes) {
				return name
			}
		}
	}
	return ""
}
