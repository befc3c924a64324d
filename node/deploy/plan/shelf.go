package plan

import "slices"

// Unshelve converts a Worker of a table before format 3. Such a table stores the versions that have
// workflows, and do not run, among the uploads.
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
