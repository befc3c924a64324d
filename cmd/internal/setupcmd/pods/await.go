package pods

import (
	"context"
	"fmt"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/transport/secure"
	"github.com/ringfence/ringfence/transport/tcp"
)

// sayPause is the time between two reports of what a pod waits for.
const sayPause = 30 * time.Second

// Peers are the other nodes of a pod whose directory is empty.
type Peers struct {
	Addrs    []string // their --listen addresses, or a name that resolves to all
	TLS      string   // the pod's --tls, if any
	Founders int      // see ChooseStep
}

// Await asks the peers until their answers allow a decision for the pod with an ordinal.
func (p Peers) Await(ctx context.Context, a *shell.App, ordinal int) (_ Step, err error) {
	var security tcp.Security
	if p.TLS != "" {
		if security, err = secure.Open(p.TLS, nil); err != nil {
			return Wait, fmt.Errorf("--tls: %w", err)
		}
	}
	wanted := "a cluster"
	if ordinal == 0 {
		wanted += fmt.Sprintf(", or for %s without one", shell.Plural(p.Founders-1, "node"))
	}

	for progress, said := a.NewProgress(), (time.Time{}); ; {
		view, silent := AskPeers(ctx, p.Addrs, security)
		if step := ChooseStep(ordinal, p.Founders, view); step != Wait {
			return step, context.Cause(ctx)
		}
		if time.Since(said) >= sayPause {
			said = time.Now()
			progress.Say("waiting for %s at --peers; %d answered", wanted, view.Empty)
			if silent != nil {
				progress.Say("no answer: %s", shell.OneLine(silent.Error()))
			}
		}
		if sleep.For(ctx, time.Second) != nil {
			return Wait, fmt.Errorf("interrupted while waiting for %s", wanted)
		}
	}
}
