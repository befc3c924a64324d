package storecmd

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/actor/js/binding"
	"github.com/ringfence/ringfence/cmd/internal/cli"
	"github.com/ringfence/ringfence/cmd/internal/hook"
)

// findKey returns the key of a store in the Wrangler file, by its binding or by that key. It takes
// no other name, because a typing error would create a store.
func (t *target) findKey(kind binding.Kind, name string) (string, error) {
	outline, err := hook.Workers.ReadOutline(t.Project)
	if err != nil {
		return "", err
	}
	return findKeyIn(outline, kind, name)
}

func findKeyIn(outline *hook.Outline, kind binding.Kind, name string) (string, error) {
	var names, keys []string
	for _, b := range outline.External {
		if b.Kind == kind {
			names, keys = append(names, b.Name), append(keys, b.Target)
		}
	}
	remedy := "use " + strings.Join(names, " or ")
	switch i := slices.Index(names, name); {
	case i >= 0:
		return keys[i], nil
	case slices.Contains(keys, name):
		return name, nil
	case len(names) == 0:
		remedy = "add it to the Wrangler file, or check --config and --env"
	}
	return "", fmt.Errorf("cannot find %s among the %s of the Worker %s; %s", cli.Shown(name), kind,
		outline.Worker, remedy)
}

// findDatabase returns a database of the Wrangler file, by its binding, its name or its key.
func (t *target) findDatabase(name string) (binding.Database, error) {
	outline, err := hook.Workers.ReadOutline(t.Project)
	if err != nil {
		return binding.Database{}, err
	}
	for _, db := range outline.Databases {
		if db.Binding == name {
			return db, nil
		}
	}
	for _, db := range outline.Databases {
		if name != "" && (db.Name == name || db.Key == name) {
			return db, nil
		}
	}
	_, err = findKeyIn(outline, binding.D1, name)
	return binding.Database{}, err
}
