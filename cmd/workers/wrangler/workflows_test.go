package wrangler

import (
	"slices"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor/workers/binding"
)

var wantedWorkflows = []binding.Binding{
	{Kind: binding.Workflow, Name: "A", Target: "my-job", Export: "Job",
		Props: `{"steps":20,"success_retention":259200000,"error_retention":5000}`},
	{Kind: binding.Workflow, Name: "B", Target: "far", Props: `{"script_name":"back"}`},
	{Kind: binding.Workflow, Name: "C", Target: "near", Export: "Job"}}

const allWorkflows = `"workflows": [
	{"binding": "A", "name": "my-job", "class_name": "Job", "limits": {"steps": 20},
		"default_retention": {"success_retention": "3 days", "error_retention": 5000}},
	{"binding": "B", "name": "far", "class_name": "Far", "script_name": "back", "remote": true},
	{"binding": "C", "name": "near", "class_name": "Job", "script_name": "app", "schedules": []}]`

func checkWorkflows(t *testing.T, o Options, want []binding.Binding) {
	t.Helper()
	p, u := build(t, o)
	same(t, u.External, want)
	same(t, strings.Join(slices.Concat(p.Warnings, p.Missing), "\n"), "")
}

func TestWorkflowsAreReadFromEachKindOfFile(t *testing.T) {
	const code = `import { WorkflowEntrypoint } from "cloudflare:workers"
		import { NonRetryableError } from "cloudflare:workflows"
		export class Job extends WorkflowEntrypoint { run() { throw new NonRetryableError("") } }`
	for name, project := range map[string]files{
		"JSONC": {"wrangler.jsonc": config(allWorkflows)},
		"Vite": {"wrangler.jsonc": config(""), "dist/index.js": code,
			".wrangler/deploy/config.json": `{"configPath": "../../dist/wrangler.json"}`,
			"dist/wrangler.json": `{"name": "app", "topLevelName": "app", "main": "index.js",
				"no_bundle": true, "exports": {}, "definedEnvironments": [], ` + allWorkflows + `}`},
		"TOML": {"wrangler.toml": `name = "app"
			main = "src/index.ts"
			[[workflows]]
			binding = "A"
			name = "my-job"
			class_name = "Job"
			limits = { steps = 20 }
			[workflows.default_retention]
			success_retention = "3 days"
			error_retention = 5_000
			[[workflows]]
			binding = "B"
			name = "far"
			class_name = "Far"
			script_name = "back"
			[[workflows]]
			binding = "C"
			name = "near"
			class_name = "Job"`},
	} {
		t.Run(name, func(t *testing.T) {
			project["src/index.ts"] = code
			enter(t, project)
			checkWorkflows(t, Options{}, wantedWorkflows)
		})
	}
}

func TestEnvironmentsInheritNoWorkflows(t *testing.T) {
	const keys = allWorkflows + `, "env": {"bare": {}, "test": {"workflows": [
		{"binding": "A", "name": "a", "class_name": "Job", "script_name": "app-test"},
		{"binding": "B", "name": "b", "class_name": "Job", "script_name": "app"}]}}`
	same(t, len(readConfig(t, keys, Options{Env: "bare"}).upload.External), 0)
	same(t, readConfig(t, keys, Options{Env: "test"}).upload.External, []binding.Binding{
		{Kind: binding.Workflow, Name: "A", Target: "a", Export: "Job"},
		{Kind: binding.Workflow, Name: "B", Target: "b", Props: `{"script_name":"app"}`}})
}

func TestExportsDeclareWorkflows(t *testing.T) {
	enter(t, files{"wrangler.jsonc": config(`"migrations": [{"tag": "v1"}], "exports": {
		"Job": {"type": "workflow", "name": "job", "limits": {"steps": 5}}},
		"workflows": [{"binding": "A", "name": "job", "class_name": "Job"}]`)})
	declared := binding.Binding{Kind: binding.Workflow, Target: "job", Export: "Job",
		Props: `{"steps":5}`}
	bound := declared
	bound.Name = "A"
	checkWorkflows(t, Options{}, []binding.Binding{declared, bound})
}

func TestWorkflowsHaveAConcurrencyLimit(t *testing.T) {
	p := readConfig(t, `"exports": {"Job": {"type": "workflow", "name": "a",
		"concurrency": {"limit": 3}}}, "workflows": [{"binding": "B", "name": "b",
		"class_name": "Job", "concurrency": {"limit": 10}}]`, Options{})
	same(t, p.upload.External[0].ReadWorkflowSettings().Limit, 3)
	same(t, p.upload.External[1].ReadWorkflowSettings().Limit, 10)
}

// None is an error, so all of these deploy with --allow-missing.
func TestWorkflowsWithBadSettingsAreMissing(t *testing.T) {
	entry := func(rest string) string {
		return `"workflows": [{"binding": "A", "name": "job", "class_name": "Job"` + rest + `}]`
	}
	export := func(rest string) string {
		return `"exports": {"Job": {"type": "workflow", "name": "job"` + rest + `}}, `
	}
	for _, c := range [][2]string{
		{`"workflows": {"binding": "A"}`, "must be a list"},
		{`"workflows": [{"binding": "A", "class_name": "Job"}]`, "name must have"},
		{`"workflows": [{"binding": "A", "name": "a b", "class_name": "Job"}]`, "name must have"},
		{`"workflows": [{"binding": "A", "name": "job"}]`, "class_name must"},
		{entry(`, "script_name": 5`), "script_name must"},
		{entry(`, "schedules": "* * * * *"`), "call create in the handler of a cron trigger"},
		{entry(`, "concurrency": {"limit": 0}`), "limit must be a whole number from 1"},
		{entry(`, "concurrency": {"key": "a"}`), "concurrency.key is not supported"},
		{entry(`, "concurrency": 5`), "concurrency must be an object"},
		{entry(`, "jurisdiction": "eu"`), "jurisdiction is not supported"},
		{entry(`, "limits": 5`), "limits must be an object"},
		{entry(`, "limits": {"cpu": 5}`), "limits.cpu is not supported"},
		{entry(`, "limits": {"steps": 0}`), "from 1 to 25000"},
		{entry(`, "limits": {"steps": 25001}`), "from 1 to 25000"},
		{entry(`, "limits": {"steps": "5"}`), "from 1 to 25000"},
		{entry(`, "default_retention": {"error_retention": "5 mins"}`), "error_retention must"},
		{entry(`, "default_retention": {"error_retention": -1}`), "error_retention must"},
		{entry(`, "script_name": "back", "limits": {"steps": 5}`), "to its file"},
		{export("") + entry(`, "limits": {"steps": 5}`), "move the settings there"},
		{export("") + entry(`, "script_name": "back"`), "remove any script_name"},
		{export(`, "jurisdiction": "eu"`) + entry(""), "exports.Job.jurisdiction is not"},
	} {
		p := readConfig(t, c[0], Options{})
		says(t, p.Warnings, "wrangler.jsonc:2:")
		says(t, p.Warnings, c[1])
		isBound := func(b binding.Binding) bool { return b.Name != "" }
		if p.upload.Missing["A"] != "workflows" || slices.ContainsFunc(p.upload.External, isBound) {
			t.Errorf("%s: missing %q, bound %v", c[0], p.Missing, p.upload.External)
		}
	}
}
