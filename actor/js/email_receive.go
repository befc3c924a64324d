package js

import (
	"context"
	"errors"

	"github.com/ringfence/ringfence/actor/js/email"
	"github.com/ringfence/ringfence/actor/js/program"
)

// Email runs the handler email, and waits for its promises of waitUntil. It returns an
// *email.Rejection after setReject. Any other error is temporary. It reads m.Raw only until then.
func (rt *Runtime) Email(ctx context.Context, p *program.Program, m email.Incoming) error {
	return errors.ErrUnsupported
}
