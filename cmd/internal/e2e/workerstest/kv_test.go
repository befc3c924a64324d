//go:build slow

package workerstest

import (
	"encoding/binary"
	"os"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/ringfence/ringfence/cmd/internal/e2e/pagetest"
)

var kvProject = files{
	"wrangler.json": `{"name": "site", "main": "index.js", "compatibility_date": "2026-06-01",
		"kv_namespaces": [{"binding": "SETTINGS"}],
		"durable_objects": {"bindings": [{"name": "QUIET", "class_name": "Quiet"}]},
		"migrations": [{"tag": "v1", "new_sqlite_classes": ["Quiet"]}]}`,
	"index.js": `
		import { DurableObject } from "cloudflare:workers"
		export class Quiet extends DurableObject {
			write() { return this.ctx.storage.put("at", Date.now()) }
		}
		export default {
			async fetch(request, { SETTINGS, QUIET }) {
				const [, verb, key] = new URL(request.url).pathname.split("/")
				if (verb === "quiet") await QUIET.getByName(key).write()
				if (verb === "large") await SETTINGS.put("large", new Uint8Array(25 << 20))
				if (verb === "burst") {
					await Promise.all(Array.from({ length: 5000 }, (_, i) => SETTINGS.put(key, i)))
				}
				return new Response(await SETTINGS.get(key))
			},
		}`,
}

func startKVCluster(t *testing.T, nodes int) *cluster {
	dir := t.TempDir()
	save(t, dir, kvProject)
	c := startCluster(t, dir, nodes, false, "slow")
	c.does("deploy")
	return c
}

// runKV runs a line of `kv` on kvProject.
func (c *cluster) runKV(code int, line string) ran {
	c.t.Helper()
	return c.run(code, "", strings.Fields("kv "+line+" --binding SETTINGS")...)
}

func TestKVCommandsWorkAsTheManualSays(t *testing.T) {
	page, err := os.ReadFile(manual + "kv.md")
	check(t, err)
	bulk := pagetest.FindPart(t, string(page), "bulk")
	windows := "\ufeff" + strings.ReplaceAll(bulk, "\n", "\r\n")
	wide, err := binary.Append(nil, binary.LittleEndian, utf16.Encode([]rune(windows)))
	check(t, err)
	c := startKVCluster(t, 1)
	save(t, c.project, files{"keys.json": bulk, "notepad.json": windows, "wide.json": string(wide),
		"bad.json": "[" + strings.Repeat(`{"key": "a", "value": ""},`+"\n", 2500) + `{"key": "b"}]`})

	c.runKV(1, "bulk put bad.json").says(`bad.json: line 2501, .*"value" is missing`)
	c.runKV(0, "key list").says(`(?m)^\[\]$`)
	var out string
	commands := strings.TrimSpace(pagetest.FindPart(t, string(page), "commands"))
	for line := range strings.Lines(commands) {
		out += c.does(strings.Fields(line)[1:]...).out
	}
	ran{t: t, out: out}.says(`\ndark\[`, `"theme",\s+"expiration": \d{10}`, "Wrote 3 keys")
	c.runKV(1, "key get theme").says("not found in RingfenceKV/site.SETTINGS")
	c.runKV(0, "key get logo --json").says(`"iVBORw=="`, `"base64": ?true`)

	for _, name := range []string{"notepad.json", "wide.json"} {
		c.runKV(0, "key delete greeting")
		c.runKV(0, "bulk put "+name).says("Skipped 1 key ", "Wrote 3 keys")
		c.answers("", "/get/greeting", "grüß dich")
	}
	c.runKV(0, "key put file --path wide.json")
	if got := c.runKV(0, "key get file").out; got != string(wide) {
		t.Errorf("the bytes of a file came back as %q", got)
	}
	c.runKV(1, "key put a b --metadata {").says("valid JSON")
	c.runKV(2, "key put a b --expiration 3600").says("at least 60 seconds")
	c.runKV(2, "key put a").says("either a value or --path")
}
