package plan

import "fmt"

// The rule: a change with --preview affects nothing but a preview. A token for a prefix reaches
// every Worker with that prefix, and CI names previews after branches. Without the rule, a branch
// called staging would overwrite the secrets of staging, and then delete its data.

// This entry of Names.Tags says that an unfinished removal is a preview's. The value is the
// removal's number, so a stale entry does not count for a later removal.
const suffixRemovingPreview = "/removing_preview"

func (d *draft) checkPreviewFlag() error {
	switch {
	case !d.c.Preview:
		return nil
	case d.c.Kind == KindUndeploy:
		return d.table.checkWholePreview(d.c.Worker)
	}
	return d.table.checkPreview(d.c.Worker)
}

// checkPreview refuses a name that has anything of an ordinary Worker. An unused name passes,
// because secrets come before the first deployment, and a removal may be repeated.
func (t *Table) checkPreview(worker string) error {
	w, tags := t.Workers[worker], t.Names.Tags
	var why string
	switch {
	case t.IsRemoving(worker):
		if tags[worker+suffixRemovingPreview] == tags[removalKey(worker)] {
			return nil
		}
		why = "its removal began without --preview"
	case t.PreviewOf(worker) != "":
		return nil
	case t.isTaken(worker):
		why = "it does not come from deploy --name"
	case w != nil && w.ForPreview, len(t.parts(worker)) > 1: // its first deployment is incomplete
		return nil
	case w != nil:
		return fmt.Errorf("it is not a preview: it has secrets that were set without --preview; if "+
			"an older job has left them, run `undeploy %s --delete-data --yes` once; otherwise give "+
			"the preview another name", worker)
	case len(t.Names.noted(worker+infixLeft))+len(t.Names.noted(worker+infixMade)) > 0:
		why = "it was undeployed, and has kept its data"
	default:
		return nil
	}
	return fmt.Errorf("it is not a preview: %s; give the preview another name, or omit --preview "+
		"if you mean this Worker", why)
}

// checkWholePreview also refuses an auxiliary Worker, whose name another branch may ask for.
func (t *Table) checkWholePreview(worker string) error {
	if preview := t.PreviewOf(worker); preview != "" && preview != worker {
		return fmt.Errorf("it is only a part of the preview %s; undeploy that preview, or omit "+
			"--preview if you mean this Worker", preview)
	}
	return t.checkPreview(worker)
}

// PlanPreviewRemoval is PlanRemoval for a Change with Preview.
func (t *Table) PlanPreviewRemoval(worker string, s *Scope) (*Removal, error) {
	if err := s.CheckWorker(worker); err != nil {
		return nil, err
	}
	if err := t.checkWholePreview(worker); err != nil {
		return nil, err
	}
	return t.planRemoval(worker, s, true)
}
