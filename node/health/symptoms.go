package health

import (
	"slices"

	"github.com/ringfence/ringfence/node/ops"
)

// The rule: symptoms decide, and causes explain. A symptom is something that users need and do not
// get, for longer than a failover or a move takes. It is found without any check of a cause.
// Otherwise each cause that nobody has thought of would pass as "nothing is wrong".

// symptom is one thing that a healthy cluster does.
type symptom struct {
	check
	// explains reports whether a cause's finding accounts for a finding of the symptom.
	explains func(cause, symptom ops.Finding) bool
	// checked says in a line what was seen to work. It returns "" if the cluster has no such thing.
	checked func(*Facts) string
}

// symptoms is the list, the most serious first.
var symptoms = slices.Concat(clusterSymptoms, workSymptoms)

// addSymptoms adds the symptoms that no problem of h explains. A note explains none, and a
// symptom may explain a later one.
func addSymptoms(h *ops.Health, f *Facts) {
	causes := h.Findings
	isComplete := len(unchecked(f)) == 0
	var unexplained []ops.Finding
	for _, s := range symptoms {
		found := s.findings(f)
		if len(found) > 0 {
			h.Symptoms = append(h.Symptoms, s.cause)
		} else if text := s.checked(f); text != "" && isComplete {
			h.Checked = append(h.Checked, text)
		}

		known := slices.Concat(causes, unexplained)
		for _, x := range found {
			explains := func(c ops.Finding) bool { return !c.Note && s.explains(c, x) }
			if !slices.ContainsFunc(known, explains) {
				unexplained = append(unexplained, x)
			}
		}
	}

	notes := slices.IndexFunc(causes, func(c ops.Finding) bool { return c.Note })
	if notes < 0 {
		notes = len(causes)
	}
	h.Findings = slices.Insert(causes, notes, unexplained...)
}
