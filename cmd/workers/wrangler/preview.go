package wrangler

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/actor/workers/binding"
)

// ReadPreview is Read for a copy of the project that runs under another name, with its own stores,
// and without routes and cron triggers. entry selects the project's entry Worker, which gets the
// name. An auxiliary Worker gets it as a prefix.
func ReadPreview(o, entry Options, name string) (*Project, error) {
	o.Deployed = nil // its keys must not depend on how much of the cluster the user may see
	p, err := Read(o)
	if err != nil {
		return p, err
	}
	workers, err := previewNames(entry, name)
	if err != nil {
		return p, err
	}

	preview := binding.Preview(name)
	p.Name = workers[p.Name]
	p.Skipped = nil
	for i, db := range p.databases {
		p.databases[i].Key = preview.Key(db.Key)
	}

	u := &p.upload
	u.Worker = p.Name
	u.Preview = name
	u.External = preview.Rebind(u.External, workers)
	u.Local = preview.Rebind(u.Local, nil)
	u.Routes, u.RoutesOf = nil, ""
	u.EmailAddresses = nil
	u.PrefersPrivate = false
	return p, nil
}

// previewNames returns the names of a project's Workers in a preview, by those in their files.
func previewNames(o Options, name string) (map[string]string, error) {
	if !workerName.MatchString(name) {
		return nil, fmt.Errorf("--name %.100q may have only letters, digits, - and _", name)
	}
	entry, err := Read(o)
	if err != nil {
		return nil, err
	}

	names := map[string]string{entry.Name: name}
	taken := []string{entry.Name, entry.routesOf}
	for _, file := range entry.auxiliary {
		o.Config, o.Auxiliary = file, true
		p, err := Read(o)
		if err != nil {
			return nil, err
		}
		names[p.Name] = name + "-" + p.Name
		taken = append(taken, p.Name)
	}

	isSame := func(own string) bool { return strings.EqualFold(own, name) } // as their hosts are
	if slices.ContainsFunc(taken, isSame) {
		return nil, fmt.Errorf("--name is for a preview, and %s is the project's own name; choose "+
			"another, or leave out --name", name)
	}
	return names, nil
}
