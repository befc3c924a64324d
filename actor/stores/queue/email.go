package queue

import (
	"slices"

	"github.com/ringfence/ringfence/actor/js/binding"
	"github.com/ringfence/ringfence/actor/js/program"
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
