package plan

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// ResolveVersion returns the full ID of a version of the Worker that has a class. want may be
// abbreviated. The class is named as in the cluster.
func (t *Table) ResolveVersion(class, want string) (string, error) {
	w := t.Workers[t.Names.Classes[class].Worker]
	if w == nil {
		if stored := t.Names.listStoredAs(class); len(stored) > 0 {
			return "", fmt.Errorf("that is its name in the Worker's code; pass its name in the "+
				"cluster, --class %s", strings.Join(stored, " or --class "))
		}
		return "", fmt.Errorf("no Worker has the class %.64q, and only Workers have versions; "+
			"check its name with `objects`, or leave out --version", class)
	}

	want = strings.ToLower(strings.TrimSpace(want))
	switch found := w.matchVersions(want); {
	case len(found) == 1:
		return found[0], nil
	case len(found) > 1:
		return "", fmt.Errorf("several versions of %s begin with %s; give more digits",
			w.Name, want)
	}

	for _, name := range slices.Sorted(maps.Keys(t.Workers)) {
		if len(t.Workers[name].matchVersions(want)) > 0 {
			return "", fmt.Errorf("version %s belongs to the Worker %s, but class %s to %s; "+
				"`deployments` lists the versions of each", want, name, class, w.Name)
		}
	}
	return "", fmt.Errorf("the Worker %s has no version %.64q; `deployments` lists its versions",
		w.Name, want)
}

// listStoredAs returns the cluster's names of the classes that Workers export under a name.
func (n Names) listStoredAs(export string) (names []string) {
	for _, name := range keys(n.Classes) {
		if c := n.Classes[name]; c.Export == export && c.Worker != "" && !c.Deleted {
			names = append(names, name)
		}
	}
	return names
}

// IsDeployed reports whether a version of the Worker that has a class gets new events.
func (t *Table) IsDeployed(class, version string) bool {
	w := t.Workers[t.Names.Classes[class].Worker]
	return w != nil && w.Split.has(version)
}

// matchVersions returns the IDs that begin with prefix, among the kept versions and the history.
func (w *Worker) matchVersions(prefix string) (ids []string) {
	for _, v := range w.Versions {
		ids = append(ids, v.ID)
	}
	for _, d := range w.History {
		ids = append(ids, d.Split.Stable, d.Split.Next)
	}

	ids = slices.DeleteFunc(ids,
		func(id string) bool { return prefix == "" || !strings.HasPrefix(id, prefix) })
	slices.Sort(ids)
	return slices.Compact(ids)
}
