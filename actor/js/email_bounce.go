package js

import (
	"cmp"
	"context"

	"github.com/ringfence/ringfence/actor/js/email"
	"github.com/ringfence/ringfence/actor/js/program"
	"github.com/ringfence/ringfence/actor/js/traffic"
)

// NoteBounce keeps a bounce as an error of a Worker, and counts it for doctor.
func (rt *Runtime) NoteBounce(ctx context.Context, p *program.Program, b email.Bounce) {
	if rt.cfg.Trace != nil {
		_, end := rt.cfg.Trace(ServiceEvent{Worker: p.Worker, Caller: "<>", Method: program.Email,
			Path: "bounce"})
		end(context.WithoutCancel(ctx), 0, b) // or an ended context would replace the error
	}

	status := "status " + cmp.Or(b.Status, "unknown") // doctor shows no addresses
	rt.traffic.NoteEmail(p, traffic.EmailBounced, b.ID+b.Recipient, status)
}
