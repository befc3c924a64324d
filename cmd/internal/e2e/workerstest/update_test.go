//go:build slow

package workerstest

import (
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/ringfence/ringfence/actor/examples/browser"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// immediate is for deployments after which even a busy object must run the new code.
const immediate = "--durable-objects-code-update-mode=immediate"

// saveKiln writes a project whose objects stay busy after a call of start.
func saveKiln(t *testing.T, dir string, version int, strategy string) {
	save(t, dir, files{"wrangler.json": `{"name": "kiln", "main": "w.js",
		"compatibility_date": "2026-06-01", "durable_objects": {"code_update_strategy": ` +
		strategy + `, "bindings": [{"name": "KILN", "class_name": "Kiln"}]},
		"migrations": [{"tag": "v1", "new_sqlite_classes": ["Kiln"]}]}`,
		"w.js": fmt.Sprintf(`import { DurableObject } from "cloudflare:workers"
		export class Kiln extends DurableObject {
			start() { this.ctx.waitUntil(new Promise(r => setTimeout(r, 600_000))) }
			version() { return %d }
		}
		export default {}`, version)})
}

// comesToSay repeats a command until its output matches a pattern.
func (c *cluster) comesToSay(pattern string, args ...string) ran {
	c.t.Helper()
	for limit := time.Now().Add(time.Minute); ; time.Sleep(100 * time.Millisecond) {
		r := c.does(args...)
		if regexp.MustCompile(pattern).MatchString(r.out) || time.Now().After(limit) {
			return r.says(pattern)
		}
	}
}

func (c *cluster) readMetrics() string {
	var all strings.Builder
	for _, n := range c.All {
		r, err := http.Get("http://" + n.HTTP + "/metrics")
		check(c.t, err)
		_, err = io.Copy(&all, r.Body)
		check(c.t, err)
		check(c.t, r.Body.Close())
	}
	return all.String()
}

func TestUpdateSettingsAreRememberedAndShown(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	c := startCluster(t, dir, 1, false, "slow")
	saveKiln(t, dir, 1, `{"mode": "deferred", "max_delay": 90.5}`)
	c.run(0, "x", "secret", "put", "KEY")
	if r := c.does("deploy"); r.errors != "" || strings.Contains(r.out, "older code") {
		t.Errorf("the first deployment says:\n%s%s", r.errors, r.out)
	}
	c.does("deployments").says(`Updates: deferred for at most 90\.5 s\. Sockets: close\.`)

	saveKiln(t, dir, 2, `{"mode": "deferred", "max_delay": 90.5}`)
	c.does("deploy", "--sockets", "keep").says(`older code until they are idle, for at most 90\.5 s`)
	c.does("deploy", "--durable-objects-code-update-mode", "deferred", "7s", dir, "--json").
		says(`"max_delay": *7\b`)
	c.does("rollback", "--json").says(`"max_delay": *0\b`)
	c.run(0, "y", "secret", "put", "KEY", "--json").says(`"max_delay": *90\.5`)
	c.does("deployments", "--json").says(`"sockets": *"keep"`, `"uncounted": *\[\]`,
		`"mode": *"deferred",\s*"max_delay": *90\.5`, `"older_objects": *0`, `"cut_off": *\[\]`)

	other := startCluster(t, dir, 1, false, "slow")
	other.run(0, c.does("export").out, "import", "-")
	other.comesToSay(`deferred for at most 90\.5 s\. Sockets: keep\.`, "deployments")

	saveKiln(t, dir, 2, `{"mode": "soon"}`)
	c.does("deploy").says(`wrangler.json:\d+:\d+: .*mode must be "immediate" or "deferred"`)
	c.does("deployments").says(`Updates: deferred for at most 300 s\. Sockets: keep\.`)
}

func TestOlderObjectsAndCutWorkAreCountedInBrowser(t *testing.T) {
	slowtest.Step(t, "web")
	t.Parallel()
	dir := t.TempDir()
	u := user{browser.Start(t)}
	c := startCluster(t, dir, 3, false, "slow")
	saveKiln(t, dir, 1, `{"mode": "deferred"}`)
	c.does("deploy")
	for i := range 5 {
		c.does("call", fmt.Sprint("Kiln/", i), "start")
	}
	u.Do(chromedp.EmulateViewport(1366, 800), chromedp.Navigate("http://"+c.All[0].HTTP+"/ui/"))
	u.openWorker()
	u.shows(".updates", "Updates: deferred for at most 300 s. Sockets: close.")

	u.click("a.edit")
	u.retype(".source textarea", "return 1", "return 2")
	u.deploy("at 100 %")
	u.openWorker()
	u.shows(".older", "5 objects")
	u.Picture("OLDER_PICTURE")
	c.does("deployments").says("On older code: 5 objects")
	ran{t: t, out: c.readMetrics()}.says(`workers_older_objects\{worker="kiln"\} [1-5]\n`,
		`workers_instances_cut_total\{remedy="max_delay",worker="kiln"\} 0\n`)

	// A rollback is immediate. It ends the work on the code that it replaces, and spares the five
	// objects that still run the code to which it returns.
	for i := range 2 {
		c.does("call", fmt.Sprint("Kiln/new", i), "start")
	}
	u.Until(`(window.confirm = () => true, !document.querySelector(".cut"))`)
	u.click(".versions button")
	u.shows(".older", "2 objects")
	for i := range 2 { // a call shortens the grace
		c.does("call", fmt.Sprint("Kiln/new", i), "version").says("^1\n")
	}
	u.shows(".cut", "Cut off with unfinished work: 2 instances. To avoid that, set durable_objects")
	u.shows(".older", "0 objects")
	u.Picture("CUT_PICTURE")
	u.Do(chromedp.EmulateViewport(380, 800))
	u.Until(`document.documentElement.scrollWidth <= 380`)
	u.Picture("NARROW_CUT_PICTURE")
	c.does("deployments").says("On older code: 0 objects", "unfinished work: 2 instances")
	ran{t: t, out: c.readMetrics()}.says(
		`workers_instances_cut_total\{remedy="code_update_strategy",worker="kiln"\} [12]\n`)
}
