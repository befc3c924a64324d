package js

import (
	"cmp"
	"context"

	"github.com/ringfence/ringfence/actor/workers/email"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/actor/workers/traffic"
)

// NoteBounce keeps an error of a Worker for each recipient of a bounce. It counts the bounce once,
// because doctor compares that number with the messages sent.
func (rt *Runtime) NoteBounce(ctx context.Context, p *program.Program, b email.Bounce) {
	if rt.cfg.Trace != nil {
		for _, err := range b.Errors() {
			_, end := rt.cfg.Trace(ServiceEvent{Worker: p.Worker, Caller: "<>",
				Method: program.Email, Path: "bounce"})
			end(context.WithoutCancel(ctx), 0, err) // or an ended context would replace the error
		}
	}

	first := b.Failed[0]
	status := "status " + cmp.Or(first.Status, "unknown") // doctor shows no addresses
	rt.traffic.NoteEmail(p, traffic.EmailBounced, b.ID+first.Recipient, status)
}
