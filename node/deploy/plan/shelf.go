package plan

import "slices"

// The rule: a version that does not run raises no format, so that the way back to an older release
// opens when a feature goes out of use. That release must then not find the version, or a rollback
// would run it without its workflows. So it is stored among the uploads, which 0.3.0 drops, and
// whose files 0.4.0 keeps.

func (v Version) hasWorkflows() bool { return len(listWorkflows(v.External)) > 0 }

// RunsWorkflows reports whether a version that runs has a workflow.
func (w *Worker) RunsWorkflows() bool {
	return slices.ContainsFunc(w.Running(), func(v *Version) bool { return v.hasWorkflows() })
}

// Shelve returns w as a table of this format stores it.
func (w *Worker) Shelve(format int) *Worker {
	if format >= Format || !slices.ContainsFunc(w.Versions, Version.hasWorkflows) {
		return w
	}

	stored := *w
	stored.Versions, stored.Uploads = nil, nil
	for i, v := range w.Versions {
		if v.hasWorkflows() {
			v.Shelved = i + 1
			stored.Uploads = append(stored.Uploads, v)
		} else {
			stored.Versions = append(stored.Versions, v)
		}
	}
	stored.Uploads = append(stored.Uploads, w.Uploads...)
	return &stored
}

// Unshelve undoes Shelve.
func (w *Worker) Unshelve() {
	var uploads []Version
	for _, v := range w.Uploads {
		if v.Shelved <= 0 {
			uploads = append(uploads, v)
			continue
		}

		at := min(v.Shelved-1, len(w.Versions))
		v.Shelved = 0
		w.Versions = slices.Insert(w.Versions, at, v)
	}
	w.Uploads = uploads
}
