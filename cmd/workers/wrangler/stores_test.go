package wrangler

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor/workers/binding"
)

func readConfig(t *testing.T, keys string, o Options) *Project {
	t.Helper()
	enter(t, files{"wrangler.jsonc": config(keys)})
	p, err := Read(o)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

const allStores = `"d1_databases": [
		{"binding": "A", "database_name": "a", "database_id": "0123ABCD-0000-4000-8000-0123456789ab"},
		{"binding": "B", "database_name": "b", "database_id": "<id>", "migrations_dir": "sql"},
		{"binding": "C", "preview_database_id": "x", "remote": true}],
	"kv_namespaces": [{"binding": "D", "id": "0123456789abcdef0123456789abcdef"},
		{"binding": "E", "id": "xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx", "preview_id": "p"}],
	"r2_buckets": [{"binding": "F", "bucket_name": "files"}],
	"queues": {"producers": [{"binding": "G", "queue": "jobs"}],
		"consumers": [{"queue": "jobs", "max_retries": 0, "dead_letter_queue": "dead"}]},
	"triggers": {"crons": ["0 3 * * *", "0 3 * * *"]}, "env": {"test": {}}`

func TestStoresGetTheirKeys(t *testing.T) {
	p := readConfig(t, allStores, Options{})
	o := p.Outline()
	same(t, binding.MapStores(o.External), map[string]string{
		"A": "RingfenceD1/0123abcd-0000-4000-8000-0123456789ab", "B": "RingfenceD1/b",
		"C": "RingfenceD1/app.C", "D": "RingfenceKV/0123456789abcdef0123456789abcdef",
		"E": "RingfenceKV/app.E", "F": "RingfenceR2/files", "G": "RingfenceQueue/jobs"})
	same(t, o.External[7:], []binding.Binding{{Kind: binding.Consumer, Target: "jobs",
		Props: `{"dead_letter_queue":"dead","max_retries":0}`},
		{Kind: binding.Cron, Target: "0 3 * * *"}})
	same(t, o.Databases[1].MigrationsDir, filepath.Join(p.dir, "sql"))
	same(t, strings.Join(append(p.Warnings, p.Missing...), "\n"), "")
}

func TestMigrationsPatternFitsADirectoryWithBackslashes(t *testing.T) {
	for _, pattern := range []string{`db/sql/*/up.sql`, `db\\sql\\*\\up.sql`} {
		p := readConfig(t, `"d1_databases": [{"binding": "A", "migrations_dir": ".\\db\\sql",
			"migrations_pattern": "`+pattern+`"}]`, Options{})
		same(t, p.Outline().Databases[0].MigrationsPattern, "*/up.sql")
		same(t, strings.Join(p.Warnings, "\n"), "")
	}
}

func TestEnvironmentsInheritTriggersButNoStores(t *testing.T) {
	same(t, readConfig(t, allStores, Options{Env: "test"}).Outline().External,
		[]binding.Binding{{Kind: binding.Cron, Target: "0 3 * * *"}})
}

func TestStoresWithBadSettingsAreMissing(t *testing.T) {
	const consumer = `"queues": {"consumers": [{"queue": "q", `
	for _, c := range [][2]string{
		{`"kv_namespaces": {"binding": "KV"}`, "must be a list"},
		{`"kv_namespaces": [{"id": "1"}]`, `needs the key "binding"`},
		{`"d1_databases": ["DB"]`, `needs the key "binding"`},
		{`"r2_buckets": [{"binding": "B", "bucket_name": "a\u0000"}]`, "NUL"},
		{`"queues": [{"binding": "Q"}]`, `with the key "producers"`},
		{consumer + `"max_batch_size": 101}]}`, "from 1 to 100"},
		{consumer + `"max_retries": "3"}]}`, "must be a number"},
		{consumer + `"type": "http_pull"}]}`, "use a queue handler"},
		{consumer + `"dead_letter_queue": "q"}]}`, "name another queue"},
		{`"triggers": {"crons": "* * * * *"}`, "must be a list"},
		{`"triggers": {"crons": ["0 0 15W * *"]}`, "W"},
	} {
		p := readConfig(t, c[0], Options{})
		says(t, p.Warnings, "wrangler.jsonc:2:")
		says(t, p.Warnings, c[1])
		if len(p.Missing) != 1 || len(p.upload.External) != 0 {
			t.Errorf("%s: missing %q, bound %v", c[0], p.Missing, p.upload.External)
		}
	}
}

func TestNoSettingOfAConsumerIsSilentlyIgnored(t *testing.T) {
	read := func(rest string) *Project {
		return readConfig(t, `"queues": {"consumers": [{"queue": "q"`+rest+`}]}`, Options{})
	}
	same(t, len(read(`, "max_concurrency": 1`).Warnings), 0)
	same(t, len(read(`, "max_concurrency": null`).Warnings), 0)
	same(t, len(read(`, "max_concurrency": 20`).Warnings), 0)
	for text, want := range map[string]int{"20": 20, "251": 250, "0": 1, "2.5": 2, `"9"`: 1} {
		p := read(`, "max_concurrency": ` + text)
		same(t, p.upload.External[0].FindConcurrency(), want)
		if text != "20" {
			says(t, p.Warnings, "from 1 to 250")
		}
	}
	p := read(`}, {"queue": "q", "dead_letter_queue": "dead"`)
	says(t, p.Warnings, "merge the entries")
	same(t, len(p.Missing), 1)
}
