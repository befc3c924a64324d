package plan

import (
	"errors"
	"fmt"
	"slices"

	"github.com/ringfence/ringfence/actor/js/binding"
)

// checkTriggers refuses an invalid cron expression, and a second consumer of a queue.
func (d *draft) checkTriggers(v *Version) error {
	var errs []error
	for _, b := range v.External {
		switch b.Kind {
		case binding.Cron:
			if _, err := binding.ParseCron(b.Target); err != nil {
				errs = append(errs, fmt.Errorf("the cron trigger %.60q: %w", b.Target, err))
			}
		case binding.Consumer:
			other := d.findOtherConsumer(b.Target)
			if other != "" && d.dev { // a refusal would keep dev from updating that Worker next
				d.warn("the Worker %s also consumes the queue %s, which deploy refuses", other,
					b.Target)
			} else if other != "" {
				errs = append(errs, fmt.Errorf("the Worker %s consumes the queue %s already; first "+
					"deploy it without that consumer", other, b.Target))
			}
		}
	}
	return errors.Join(errs...)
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
