package tail

import (
	"maps"
	"slices"
)

// SetWorkers says to which Worker each class belongs. Call it after each update of Secrets too: a
// new secret may stand in the history's file. The Hub keeps the map, which must not change.
func (h *Hub) SetWorkers(byClass map[string]string) {
	h.workers.Store(&byClass)
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.errors.groups) > 0 {
		signal(h.changes)
	}
}

func (h *Hub) findWorker(class string) string {
	if byClass := h.workers.Load(); byClass != nil {
		return (*byClass)[class]
	}
	return ""
}

// ListClasses returns the classes of a Worker, sorted.
func (h *Hub) ListClasses(worker string) []string {
	byClass := h.workers.Load()
	if byClass == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(*byClass)),
		func(class string) bool { return (*byClass)[class] != worker })
}

// ForgetWorker drops the errors and slow events of a Worker and its objects.
func (h *Hub) ForgetWorker(name string) {
	h.mu.Lock()
	defer h.mu.Unlock()

	for i, r := range h.kept {
		if r.Record != nil && r.Worker == name {
			h.kept[i] = keptRecord{}
		}
	}
	for _, g := range h.errors.groups {
		if g.worker() == name {
			h.errors.remove(g)
			h.noteChange()
		}
	}
}
