package deploycmd

import (
	"fmt"
	"maps"
	"slices"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/cmd/internal/shell"
)

// noteShared prints the bindings through which a preview reaches beyond itself.
func noteShared(a *shell.App, parts []*part) {
	for _, p := range parts {
		u := p.Upload
		for _, b := range u.External {
			if other := b.FindWorker(); other != "" && !slices.Contains(listNames(parts), other) {
				fmt.Fprintf(a.Err, "Note: %s shares the Worker %s and its data, through %s.\n",
					u.Worker, other, b.Describe())
			}
		}
		for _, b := range u.Local {
			if b.Kind == binding.SendEmail {
				fmt.Fprintf(a.Err, "Note: %s shares the relay and sends real email, through %s.\n",
					u.Worker, b.Describe())
			}
		}
		for _, name := range slices.Sorted(maps.Keys(u.Bindings)) {
			if class := u.Bindings[name]; !slices.Contains(u.Exports.Classes, class) {
				fmt.Fprintf(a.Err, "Note: %s shares the Go class %s, through the binding %s.\n",
					u.Worker, class, name)
			}
		}
	}
}
