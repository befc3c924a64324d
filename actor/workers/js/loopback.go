package js

import (
	"maps"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/program"
)

// A loopback is a service binding of ctx.exports. No table has it, so its name says all: a line
// feed, the props, another line feed, and the export. runtime/exports.js makes such names.

// The address of a service, which another Worker can receive in RPC, is such a name after a tab,
// "l" for a loopback or else "s", and the name of the Worker. Nodes exchange it.

// addressService returns the address of a binding.
func (v *version) addressService(a engine.Args) (any, error) {
	if strings.HasPrefix(a.Text(0), loadedMark) {
		return nil, errLoadedTransfer
	}
	b, isLoopback, _ := findService(v.Program, a.Text(0))
	kind := "\ts"
	if isLoopback {
		kind = "\tl"
	}
	// A line feed in JSON is only space.
	return kind + b.Target + "\n" + strings.ReplaceAll(b.Props, "\n", " ") + "\n" + b.Export, nil
}

// findService returns the service binding with a name or an address.
func findService(own *program.Program, name string) (b binding.Binding, isLoopback, ok bool) {
	if len(name) > 1 && name[0] == '\t' {
		worker, rest, _ := strings.Cut(name[2:], "\n")
		props, export, _ := strings.Cut(rest, "\n")
		return binding.Binding{Kind: binding.Service, Name: "that RPC has passed", Target: worker,
			Export: export, Props: props}, name[1] == 'l', true
	}
	if rest, found := strings.CutPrefix(name, "\n"); found {
		props, export, _ := strings.Cut(rest, "\n")
		return binding.Binding{Kind: binding.Service, Name: "ctx.exports." + export,
			Target: own.Worker, Export: export, Props: props}, true, true
	}
	i := slices.IndexFunc(own.External, func(b binding.Binding) bool {
		return b.Kind == binding.Service && b.Name == name
	})
	if i < 0 {
		return b, false, false
	}
	return own.External[i], false, true
}

// listClasses returns the export and the name in the cluster of each class that the version serves.
func (v *version) listClasses(engine.Args) (any, error) {
	all := []any{}
	for _, name := range slices.Sorted(maps.Keys(v.Classes)) {
		if export := v.Classes[name].Export; export != "" {
			all = append(all, []any{export, name})
		}
	}
	return all, nil
}

// reachesAssets reports whether the assets may answer a request. A loopback always runs the code.
// u may be nil.
func (u *serviceUse) reachesAssets() bool {
	return u == nil || !u.isLoopback && u.nameExport() == "default"
}
