package wrangler

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/ringfence/ringfence/actor/js/binding"
)

// readWorkflows adds the bindings to workflows. One with a bad setting is missing, as a store is.
func (p *Project) readWorkflows(v *value, names bindingNames) {
	for _, w := range p.listEntries(binding.Workflow, v, "binding", names) {
		name := names.add(w, w.need("binding"))
		b, err := p.readWorkflow(w)
		if b.Name = name; err != nil {
			p.warn(w, "cannot use %s: %v", w.path, err)
			p.missBinding(w, string(binding.Workflow), name)
			continue
		}
		p.upload.External = append(p.upload.External, b)
	}
}

func (p *Project) readWorkflow(v *value) (binding.Binding, error) {
	b := binding.Binding{Kind: binding.Workflow, Target: findText(v, "name"),
		Export: findText(v, "class_name")}
	if !binding.IsWorkflowName(b.Target) {
		return b, errors.New("name must have 1 to 64 letters, digits, underscores and hyphens, " +
			"with no hyphen first")
	}
	if b.Export == "" {
		return b, errors.New("class_name must name the class that extends WorkflowEntrypoint")
	}
	err := checkKeys(v, "binding", "name", "class_name", "script_name", "limits",
		"default_retention", "remote", "experimental_remote")
	var s binding.WorkflowSettings
	if script := findText(v, "script_name"); script != "" && script != p.Name {
		b.Export, s.Worker = "", script // that Worker's file has the settings
		err = cmp.Or(err, checkKeys(v.get("limits")), checkKeys(v.get("default_retention")))
	} else if err == nil {
		s, err = readWorkflowSettings(v)
	}
	if s != (binding.WorkflowSettings{}) {
		text, _ := json.Marshal(s) // it has only strings and numbers
		b.Props = string(text)
	}
	return b, err
}

func readWorkflowSettings(v *value) (s binding.WorkflowSettings, _ error) {
	limits, retention := v.get("limits"), v.get("default_retention")
	if err := cmp.Or(checkKeys(limits, "steps"),
		checkKeys(retention, "success_retention", "error_retention")); err != nil {
		return s, err
	}
	if steps := limits.get("steps"); steps != nil {
		number, _ := steps.is.(json.Number)
		n, err := number.Int64()
		if s.Steps = int(n); err != nil || n < 1 || n > binding.MaxWorkflowSteps {
			return s, fmt.Errorf("%s must be a whole number from 1 to %d", steps.path,
				binding.MaxWorkflowSteps)
		}
	}
	var errSuccess, errError error
	s.Success, errSuccess = readRetention(retention.get("success_retention"))
	s.Error, errError = readRetention(retention.get("error_retention"))
	return s, cmp.Or(errSuccess, errError)
}

func readRetention(v *value) (int64, error) {
	if v == nil {
		return 0, nil
	}
	ms, ok := binding.ParseDuration(fmt.Sprint(v.is))
	if !ok {
		return 0, fmt.Errorf("%s must be milliseconds, or a text such as \"3 days\"", v.path)
	}
	return max(ms, 1), nil
}

// checkKeys refuses the other keys of a table, since to ignore one would change what a run does.
func checkKeys(v *value, known ...string) error {
	if v.empty() {
		return nil
	}
	t, ok := v.is.(table)
	if !ok {
		return fmt.Errorf("%s must be an object", v.path)
	}
	for _, m := range t {
		switch {
		case m.empty() || slices.Contains(known, m.key):
		case m.key == "schedules":
			return fmt.Errorf("%s is not supported by Ringfence; remove it, and call create in "+
				"the handler of a cron trigger", m.path)
		default:
			return fmt.Errorf("%s is not supported by Ringfence here; remove it", m.path)
		}
	}
	return nil
}
