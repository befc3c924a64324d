package wrangler

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/actor/workers/binding"
)

// readWorkflows adds the workflows of exports, and the bindings to workflows. One with a bad value
// is missing, as a store is.
func (p *Project) readWorkflows(v, exports *value, names bindingNames) {
	exported := p.readExportedWorkflows(exports)
	for _, w := range p.listEntries(binding.Workflow, v, "binding", names) {
		name := names.add(w, w.need("binding"))
		b, err := p.readWorkflow(w)
		if e, ok := exported[b.Target]; ok && err == nil {
			err = e.checkBinding(b)
			b = e.Binding
		}
		b.Name = name
		if err != nil {
			p.warn(w, "cannot use %s: %v", w.path, err)
			p.missBinding(w, string(binding.Workflow), name)
			continue
		}
		p.upload.External = append(p.upload.External, b)
	}
}

// exportedWorkflow is an entry of exports. It has the settings for all bindings to its workflow.
type exportedWorkflow struct {
	binding.Binding
	path string
	err  error
}

func (e exportedWorkflow) checkBinding(b binding.Binding) error {
	switch {
	case e.err != nil:
		return e.err
	case b.Export != e.Export:
		return fmt.Errorf("%s declares the workflow %s; set class_name to %s and remove any "+
			"script_name, or rename one of them", e.path, e.Target, e.Export)
	case b.Props != "":
		return fmt.Errorf("%s declares the workflow %s; move the settings there", e.path, e.Target)
	}
	return nil
}

// readExportedWorkflows returns the workflows by their names, even those that cannot be used.
func (p *Project) readExportedWorkflows(exports *value) map[string]exportedWorkflow {
	all := map[string]exportedWorkflow{}
	for _, v := range exports.table() {
		if v.need("type") != "workflow" {
			continue
		}
		b := binding.Binding{Kind: binding.Workflow, Target: findText(v, "name"), Export: v.key}
		s, err := readWorkflowSettings(v)
		b.Props = encodeWorkflowSettings(s)
		err = cmp.Or(checkWorkflowName(b.Target),
			checkKeys(v, "type", "name", "limits", "concurrency", "default_retention"), err)
		all[b.Target] = (exportedWorkflow{b, v.path, err})
		if err != nil {
			p.warn(v, "cannot use %s: %v", v.path, err)
			p.miss(v, binding.Lack{Key: v.path})
			continue
		}
		p.upload.External = append(p.upload.External, b)
	}
	return all
}

func checkWorkflowName(name string) error {
	if !binding.IsWorkflowName(name) {
		return errors.New("name must have 1 to 64 letters, digits, underscores and hyphens, " +
			"with no hyphen first")
	}
	return nil
}

func (p *Project) readWorkflow(v *value) (binding.Binding, error) {
	b := binding.Binding{Kind: binding.Workflow, Target: findText(v, "name"),
		Export: findText(v, "class_name")}
	if err := checkWorkflowName(b.Target); err != nil {
		return b, err
	}
	if b.Export == "" {
		return b, errors.New("class_name must name the class that extends WorkflowEntrypoint")
	}
	script := findText(v, "script_name")
	if !v.get("script_name").empty() && !workerName.MatchString(script) {
		return b, errors.New("script_name must be the name of a Worker")
	}
	err := checkKeys(v, "binding", "name", "class_name", "script_name", "limits", "concurrency",
		"default_retention", "remote", "experimental_remote")
	s, errSettings := readWorkflowSettings(v)
	if script != "" && script != p.Name {
		if s != (binding.WorkflowSettings{}) {
			errSettings = fmt.Errorf("the Worker %s has the workflow; move limits, "+
				"concurrency and default_retention to its file", script)
		}
		b.Export, s.Worker = "", script
	}
	b.Props = encodeWorkflowSettings(s)
	return b, cmp.Or(err, errSettings)
}

func encodeWorkflowSettings(s binding.WorkflowSettings) string {
	if s == (binding.WorkflowSettings{}) {
		return ""
	}
	text, _ := json.Marshal(s) // it has only strings and numbers
	return string(text)
}

func readWorkflowSettings(v *value) (s binding.WorkflowSettings, _ error) {
	limits, retention := v.get("limits"), v.get("default_retention")
	concurrency := v.get("concurrency")
	if err := cmp.Or(checkKeys(limits, "steps"), checkKeys(concurrency, "limit"),
		checkKeys(retention, "success_retention", "error_retention")); err != nil {
		return s, err
	}

	var errSteps, errLimit, errSuccess, errError error
	s.Steps, errSteps = readCount(limits.get("steps"), binding.MaxWorkflowSteps)
	s.Limit, errLimit = readCount(concurrency.get("limit"), math.MaxInt32)
	s.Success, errSuccess = readRetention(retention.get("success_retention"))
	s.Error, errError = readRetention(retention.get("error_retention"))
	return s, cmp.Or(errSteps, errLimit, errSuccess, errError)
}

// readCount returns 0 if v is nil.
func readCount(v *value, most int64) (int, error) {
	if v == nil {
		return 0, nil
	}

	number, _ := v.is.(json.Number)
	n, err := number.Int64()
	if err != nil || n < 1 || n > most {
		return 0, fmt.Errorf("%s must be a whole number from 1 to %d", v.path, most)
	}
	return int(n), nil
}

func readRetention(v *value) (int64, error) {
	if v == nil {
		return 0, nil
	}
	text := fmt.Sprint(v.is)
	ms, ok := binding.ParseDuration(text)
	if !ok || strings.HasPrefix(strings.TrimSpace(text), "-") {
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
