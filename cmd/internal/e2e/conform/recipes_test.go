//go:build slow

package conform

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/e2e/pagetest"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
)

// readRecipe returns the code in a marked part of wrangler.md.
func readRecipe(t *testing.T, name string) string {
	part := pagetest.FindPart(t, pagetest.Read(t, "../../../workers/wrangler.md"), name)
	return strings.TrimPrefix(strings.Trim(part, "\n `"), "js\n")
}

func writeFile(t *testing.T, dir, name, text string) {
	must(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644))
}

// runAssertions runs a script that prints no transcript, and fails by itself.
func runAssertions(t *testing.T, dir, script string) {
	runClients(t, dir, script, nil, func(line string) { t.Error(line) })
}

func TestAppsRunBehindVitesProxy(t *testing.T) {
	dir := filepath.Join(copyApps(t), "vite")
	writeFile(t, dir, "vite.config.js", readRecipe(t, "proxy"))
	newRingfence(t, dir).start("tarted in ", "dev")
	newNode(t, dir, *appPackages, findTool("vite")).start("Local: ", "dev")
	runAssertions(t, dir, "proxy.mjs")
}

func TestAppsFollowVitesBuilds(t *testing.T) {
	dir := filepath.Join(copyApps(t), "vite")
	writeFile(t, dir, "package.json", `{"type": "module"}`)
	build, serve, _ := strings.Cut(readRecipe(t, "watch"), "\n")
	vite := newNode(t, dir, *appPackages, findTool("vite"))
	vite.start(`(?s)built in .*built in `, strings.Fields(build)[1:]...) // the Worker and the page
	dev := newRingfence(t, dir)
	dev.start("tarted in ", strings.Fields(serve)[1:]...)
	runAssertions(t, dir, "watch.mjs")
	if strings.Contains(dev.log.String(), "failed") {
		t.Error("a build has failed")
	}
}

func TestAppsAreTestedWithVitest(t *testing.T) {
	root, bin := copyApps(t), t.TempDir()
	ringfence := newRingfence(t, root)
	must(t, ringfence.makeCommand([]string{"init", "tested"}).Run())
	must(t, os.Symlink(ringfence.argv[0], filepath.Join(bin, "ringfence")))
	dir := filepath.Join(root, "tested")
	writeFile(t, dir, "vitest.config.js", readRecipe(t, "vitest"))
	must(t, os.Remove(filepath.Join(dir, "test/visits.test.js"))) // it is for Node's runner
	// Both expect the first visit, and so need storage of their own.
	writeFile(t, dir, "test/a.test.js", readRecipe(t, "spec"))
	writeFile(t, dir, "test/b.test.js", readRecipe(t, "spec")+`
		import { env, getWorker, runInDurableObject } from "cloudflare:test"
		test("a command reaches the file's Worker", async () => {
			expect(await (await getWorker()).run("call", "Visits/home", "count")).toBe("1\n")
		})
		test("what cannot work says so", () => {
			expect(() => env.VISITS).toThrow("only SELF.fetch")
			expect(() => runInDurableObject()).toThrow("only SELF.fetch")
		})
		test("a path is no host", async () => {
			const response = await SELF.fetch(new Request("https://example.com//a.invalid"),
				{ method: "POST", body: new Response("a stream").body })
			expect((await response.json()).page).toBe("/a.invalid")
		})`)
	// Vitest runs no hook of this file, so nothing would stop its dev.
	writeFile(t, dir, "test/c.test.js", strings.Replace(readRecipe(t, "spec"), "test(",
		"test.skip(", 1))
	vitest := newNode(t, dir, *appPackages, findTool("vitest"))
	c := vitest.makeCommand([]string{"run", "--testTimeout=60000"})
	// Ringfence is no child of this test here, and would end at once if it watched for that.
	c.Env = append(c.Env, asProgram+"=1", "PATH="+bin+":"+os.Getenv("PATH"), local.ParentEnv+"=",
		"TMPDIR="+bin)
	must(t, c.Run())
	vitest.find(`Tests +(5 passed)`)
	if left, _ := filepath.Glob(filepath.Join(bin, "ringfence-test-*")); left != nil {
		t.Errorf("a dev was not stopped: %s", left)
	}
}

func TestAppsStreamToolCallsThroughAI(t *testing.T) {
	dir := filepath.Join(copyApps(t), "workers-ai")
	must(t, newRingfence(t, dir).makeCommand([]string{"deploy", "--dry-run"}).Run())
	newRingfence(t, dir).start("tarted in ", "dev", "--ai-server=http://127.0.0.1:9100/v1",
		"--ai-model=@cf/chat=mock", "--ai-model=@cf/newer=openai:mock",
		"--ai-model=@cf/vectors=mock")
	runAssertions(t, dir, "drive.mjs")
}
