package queue

import (
	"slices"

	"github.com/ringfence/ringfence/actor/tracing"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/program"
)

// maySendEmail reports whether a program can send email, or start other code that might.
func maySendEmail(p *program.Program) bool {
	leadsOn := func(b binding.Binding) bool {
		return b.Kind == binding.SendEmail || b.Kind == binding.Queue ||
			b.Kind == binding.Workflow || b.Kind.NamesWorker()
	}
	return len(p.Classes) > 0 || slices.ContainsFunc(p.Local, leadsOn) ||
		slices.ContainsFunc(p.External, leadsOn)
}

// joinChains returns the email chain of a batch that holds messages with two chains, or false if
// they need separate batches. The handler runs with one chain, so a mixed batch would either
// continue a mail loop, or suppress ordinary email. Only email that answers nothing may be mixed.
func joinChains(a, b string) (string, bool) {
	if a == b {
		return a, true
	}
	return "", a == "" && b == tracing.UnpromptedEmail || a == tracing.UnpromptedEmail && b == ""
}
