//go:build slow

package workerstest

import "testing"

func TestCommandsForFailedAlarmsRefuseAClassThatDoesNotExist(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	saveClass := func(class, migration string) {
		save(t, dir, files{"w.js": "export default {}; export class " + class + " { alarm() {} }",
			"wrangler.json": `{"name": "bill", "main": "w.js", "durable_objects": {"bindings":
			[{"name": "DUN", "class_name": "` + class + `"}]}, "migrations":
			[{"tag": "v1", "new_sqlite_classes": ["Dunning"]}` + migration + `]}`})
	}
	listCommands := func(class string) [][]string {
		return [][]string{{"schedule", "failed", class}, {"schedule", "failed", class, "--json"},
			{"schedule", "run", class, "--failed-alarms"},
			{"drop", class, "--failed-alarms", "--yes"}}
	}
	c := startCluster(t, dir, 1, false, "slow")
	saveClass("Dunning", "")
	c.does("deploy")
	saveClass("Reminder", `, {"tag": "v2",
		"renamed_classes": [{"from": "Dunning", "to": "Reminder"}]}`)
	c.does("deploy")

	for _, args := range listCommands("Duning") {
		c.refuses(args...).says("cannot find class Duning", "schedule failed")
	}
	for _, args := range listCommands("Reminder") {
		c.refuses(args...).says("its name in the cluster, Dunning")
	}
	for _, args := range listCommands("Dunning") {
		c.does(args...)
	}

	save(t, dir, files{"gone.jsonl": `{"object":"Gone/1","storage":[{"key":"k","value":1}],` +
		`"alarm":{"at":"1999-01-01T00:00:00Z","failed_at":"1999-01-01T00:03:00Z"}}` + "\n"})
	c.does("import", "gone.jsonl")
	c.does("schedule", "failed").says("Gone/1")
	c.does("schedule", "failed", "Gone").says("Gone/1")
	c.does("drop", "Gone", "--failed-alarms", "--yes").says("1 failed alarm dropped")
	c.does("drop", "Gone", "--failed-alarms", "--yes").says("0 failed alarms dropped")
}
