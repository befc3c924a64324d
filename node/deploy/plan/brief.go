package plan

import "slices"

// Brief returns t without the past of all Workers but one: their histories, their uploads, and the
// versions that neither run nor have other bindings than the next newer one. So ChooseKey and
// FindClaim give the same results. It shares the rest with t.
func (t *Table) Brief(except string) *Table {
	out := &Table{Head: t.Head, Names: t.Names, Workers: clone(t.Workers)}
	for name, w := range t.Workers {
		if name == except {
			continue
		}

		brief := *w
		brief.Versions, brief.History, brief.Uploads = nil, nil, nil
		for i, v := range w.Versions {
			if v.ID == w.Split.Stable || v.ID == w.Split.Next || i == len(w.Versions)-1 ||
				!slices.Equal(v.External, w.Versions[i+1].External) {
				brief.Versions = append(brief.Versions, v)
			}
		}
		out.Workers[name] = &brief
	}
	return out
}

// Fork returns a copy of t whose changes leave t alone. The two share the slices and maps of their
// Workers, so a method of Table must replace those, and never change them in place.
func (t *Table) Fork() *Table {
	out := &Table{Head: t.Head, Names: t.Names.clone(), Workers: clone(t.Workers)}
	out.Head.Done = slices.Clone(t.Head.Done)
	for name, w := range t.Workers {
		out.Workers[name] = new(*w)
	}
	for _, p := range t.Pending {
		own := *p
		own.Worker = p.Worker.clone()
		own.Names = p.Names.clone()
		out.Pending = append(out.Pending, &own)
	}
	return out
}
