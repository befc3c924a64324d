//go:build slow && linux

package platforms

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// randomDLL describes a bcryptprimitives.dll. Go's runtime needs its one function, and Wine 8 has
// that only under an older name.
const randomDLL = "LIBRARY bcryptprimitives\nEXPORTS\nProcessPrng = advapi32.SystemFunction036\n"

// startWine returns the Windows binary in a new installation of Wine.
func startWine(t *testing.T) platform {
	w := newPlatform(t, t.TempDir(), "ringfence.exe", "wine")
	prefix := filepath.Join(w.dir, "wine")
	// Without the overrides, Wine offers to download .NET and a browser, and writes menu entries.
	w.env = append(w.env, "WINEPREFIX="+prefix, "WINEDEBUG=-all",
		"WINEDLLOVERRIDES=mscoree,mshtml,winemenubuilder.exe=")
	// Wine's services would hold a pipe open, so the output goes to a file.
	log, err := os.Create(filepath.Join(w.dir, "wine.log"))
	w.check(err)
	runTool := func(name string, args ...string) {
		c := exec.Command(name, args...)
		c.Dir = w.dir
		c.Env = w.env
		c.Stdout = log
		c.Stderr = log
		if err := c.Run(); err != nil {
			text, _ := os.ReadFile(log.Name())
			t.Fatalf("%s: %v\n%s", c, err, text)
		}
	}
	w.check(os.Mkdir(prefix, 0o700))
	runTool("wineserver", "--persistent=600")
	t.Cleanup(func() { // these reach only the server of this prefix
		runTool("wineserver", "--kill")
		runTool("wineserver", "--wait")
		log.Close()
	})
	runTool("wine", "wineboot", "--init")
	dll := filepath.Join(prefix, "drive_c/windows/system32/bcryptprimitives.dll")
	if _, err := os.Stat(dll); err != nil {
		w.writeFiles(map[string]string{"random.def": randomDLL})
		runTool("x86_64-w64-mingw32-ld", "--shared", "--entry=0", "-o", dll, "random.def")
	}
	return w
}

// Wine takes long to install, so the subtests share it.
func TestWindowsClient(t *testing.T) {
	slowtest.Step(t, "windows")
	wine := startWine(t)
	wine.wantText(wine.run("version"), "windows/amd64")
	for _, test := range []struct {
		name string
		run  func(windows, linux platform)
	}{
		{"SendsServersToWSL", testServersNeedWSL},
		{"DeploysCallsAndTails", testFirstCommands},
		{"BundlesAsLinuxDoes", testBundle},
		{"DeploysTheVersionOfLinuxWhateverTheCaseOfMain", testVersion},
		{"EndsTheChildrenOfABuild", testBuildEnds},
		{"IssuesCertificates", testCertificates},
		{"WritesExportsAndBackups", testFiles},
	} {
		t.Run(test.name, func(t *testing.T) {
			windows := wine
			windows.T, windows.dir = t, filepath.Join(t.TempDir(), "My Projects")
			windows.check(os.Mkdir(windows.dir, 0o755))
			test.run(windows, newPlatform(t, windows.dir, "native"))
		})
	}
}

func testServersNeedWSL(windows, _ platform) {
	for _, command := range []string{"node --data data", "up", "dev", "demo", "gateway",
		"bench spread", "bench all", "restore --data data --from backup"} {
		windows.wantText(windows.runWithCode(1, strings.Fields(command)...),
			"cannot run "+strings.Fields(command)[0], "needs WSL")
	}
	if left, _ := os.ReadDir(windows.dir); len(left) > 0 {
		windows.Errorf("the commands have left %v", left)
	}
	windows.wantText(windows.run("node", "--help"), "  ringfence node --data DIR")
}

func testFirstCommands(windows, linux platform) {
	linux.startNode()
	windows.wantText(windows.run("init", "hello"), "src/index.js", "WSL")
	windows.run("deploy", `.\hello`)
	linux.wantResponse("POST", "/home", `{"page":"home","visits":1}`)
	if got := windows.run("call", "Visits/home", "add"); got != "2\n" {
		windows.Errorf("call printed %q, want 2", got)
	}
	tail := windows.start("tail", "Visits")
	windows.waitUntil("tail shows an event", func() bool {
		sendRequest("POST", webAddr+"/seen")
		return strings.Contains(tail.readOutput(), "Visits/seen")
	})
	windows.wantText(windows.run("status"), "127.0.0.1:7420")
	windows.wantText(windows.run("objects", "Visits"), "home")

	// The engine's limit needs the CPU time of a thread.
	windows.writeFiles(map[string]string{"hello/src/index.js": "for (;;) {}\nexport default {}"})
	windows.wantText(windows.runWithCode(1, "deploy", "hello", "--dry-run"), "time limit")
}

// project has backslashes, CRLF, quotation marks for the shell, and files in subdirectories.
var project = map[string]string{
	"wrangler.jsonc": `{ "name": "paths", "main": "src\\index.js",` + "\r\n" +
		`"compatibility_date": "2026-06-01", "assets": { "directory": "public" },` + "\r\n" +
		`"build": { "command": "echo export default \"a b\"> src\\built.js" } }`,
	"src/index.js": `import built from "./built.js"
		import text from "./lib/note.txt"
		import "mixed/lib/effect.js"
		import "mixed/lib/pure.js"
		export default { fetch: () => Response.json([built, text, globalThis.loaded]) }`,
	"src/lib/note.txt":                 "one\r\ntwo",
	"node_modules/mixed/package.json":  `{ "sideEffects": ["./lib/effect.js"] }`,
	"node_modules/mixed/lib/effect.js": `globalThis.loaded = "effect"`,
	"node_modules/mixed/lib/pure.js":   `globalThis.loaded = "pure"`,
	"public/docs/größe.txt":            "asset",
	"public/docs/private.txt":          "ignored",
	"public/.assetsignore":             "docs/private.txt\r\n",
	"public/_redirects":                "/old /docs/größe.txt 302\r\n",
}

func testBundle(windows, linux platform) {
	linux.startNode()
	windows.writeFiles(project)
	windows.run("deploy")
	const fromCode = `["a b","one\r\ntwo","effect"]`
	linux.wantResponse("GET", "/", fromCode)
	linux.wantResponse("GET", "/docs/größe.txt", "asset")
	linux.wantResponse("GET", "/old", "asset")
	linux.wantResponse("GET", "/docs/private.txt", fromCode)
}

func testVersion(windows, linux platform) {
	linux.startNode()
	deploy := func(p platform, main string) string {
		p.writeFiles(map[string]string{"src/index.js": "export default { fetch() {} }",
			"wrangler.json": `{ "name": "a", "main": "` + main + `" }`})
		return regexp.MustCompile(`"version": "\w+"`).FindString(p.run("deploy", "--json"))
	}
	if got, want := deploy(windows, "Src/Index.js"), deploy(linux, "src/index.js"); got != want ||
		want == "" {
		windows.Errorf("Windows has deployed %s, and Linux %s", got, want)
	}
}

func testBuildEnds(windows, linux platform) {
	linux.startNode()
	binary := "Z:" + windows.argv[1]
	windows.writeFiles(map[string]string{"wrangler.json": fmt.Sprintf(`{ "name": "slow",
		"main": "a.js", "compatibility_date": "2026-06-01", "build": { "command": %q } }`,
		`"`+binary+`" tail 2> log`)})
	deploy, log := windows.start("deploy"), filepath.Join(windows.dir, "log")
	windows.waitUntil("the build runs", func() bool {
		text, _ := os.ReadFile(log)
		return strings.Contains(string(text), "following")
	})
	windows.check(deploy.Process.Signal(os.Interrupt)) // Wine turns it into Ctrl-C
	deploy.Wait()
	if deploy.ProcessState.ExitCode() != 1 {
		windows.Errorf("deploy has ended with %v, want exit code 1", deploy.ProcessState)
	}
	shell := windows
	shell.argv = []string{"wine", "cmd", "/c"}
	windows.waitUntil("no process has the log open", func() bool {
		_ = shell.start("del", "log").Wait() // Windows deletes no open file
		_, err := os.Stat(log)
		return err != nil
	})
}

func testCertificates(windows, linux platform) {
	windows.run("cert", "init", "shop")
	windows.run("cert", "issue", "node", "n1", "--out", `tls\node`)
	windows.run("cert", "issue", "admin", "ann", "--out", `tls\ann`)
	linux.startNode("--tls", "tls/node")
	windows.wantText(windows.run("call", "--tls", `tls\ann`, "Counter/a", "Increment", "7"), "7")
	// The other default servers refuse the connection, which is no reason to keep trying.
	windows.wantText(windows.runWithCode(1, "status", "--timeout", "1h"), "TLS")
}

func testFiles(windows, linux platform) {
	linux.startNode("--backup", filepath.Join(linux.dir, "backup"))
	windows.run("call", "Counter/a", "Increment", "7")
	for range 2 { // the second replaces the first
		windows.run("export", "Counter", "--out", "counters.jsonl")
	}
	windows.run("delete", "Counter/a", "--yes")
	windows.run("import", "counters.jsonl")
	windows.wantText(windows.run("call", "Counter/a", "Increment", "1"), "8")

	windows.run("backup", "now")
	absolute := "Z:" + strings.ReplaceAll(windows.dir, "/", `\`) // Wine's drive for the root
	windows.run("backup", "copy", absolute+`\backup`, `.\copies\one`)
	windows.run("backup", "verify", "Z:"+windows.dir+"/copies/one")
	linux.run("backup", "verify", "copies/one")
}
