//go:build slow

package conform

import (
	"bufio"
	"flag"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/ring/util/slowtest"
)

var appPackages = flag.String("conform.apps", "",
	"a directory in which testdata/apps/package.json is installed")

// builds has the command of each app that must be built before it runs.
var builds = map[string][]string{
	"astro":        {"astro", "build"},
	"astro5":       {"astro", "build"},
	"next":         {"opennextjs-cloudflare", "build"},
	"nuxt":         {"nuxt", "build"},
	"prisma":       {"prisma", "generate", "--schema=schema.prisma"},
	"react-router": {"react-router", "build"},
}

// TestApps holds that each app's transcript is that of Wrangler, and that Ringfence gives the same
// one and would deploy the app, except for what failing.txt lists. The apps run in turn, because
// they share fixed ports.
func TestApps(t *testing.T) {
	root := copyApps(t)
	listed := readFaults(t, root, "failing.txt")
	files, err := filepath.Glob("testdata/apps/*/transcript.txt")
	must(t, err)
	for _, file := range files {
		name := filepath.Base(filepath.Dir(file))
		t.Run(name, func(t *testing.T) {
			dir := placeApp(t, root, name)
			prepareApp(t, dir)
			t.Run("wrangler", func(t *testing.T) {
				if !*record && slowtest.Pick(true, *engine == "v8") {
					t.Skip("the long run on QuickJS checks Wrangler's answers")
				}
				got := driveUnderWrangler(t, dir)
				if *record {
					must(t, os.WriteFile(file, []byte(strings.Join(got, "\n")+"\n"), 0o644))
				}
				for _, fault := range findFaults(got, read(t, file)) {
					t.Error(fault)
				}
			})
			t.Run("ringfence", func(t *testing.T) {
				faults := findFaultsOfRingfence(t, dir, read(t, file))
				if !matchesList(faults, listed[name]) {
					t.Errorf("it fails with:\n  %s\nbut failing.txt lists:\n  %s",
						strings.Join(faults, "\n  "), strings.Join(listed[name], "\n  "))
				} else if len(faults) > 0 {
					t.Log("it fails as failing.txt says")
				}
			})
		})
	}
}

// readFaults returns the faults that a file lists for each app.
func readFaults(t *testing.T, root, file string) map[string][]string {
	listed := map[string][]string{}
	for _, e := range parseTranscript(string(read(t, root, file))) {
		if name, _, ok := strings.Cut(e.command, " | "); ok && e.command[0] != '#' {
			name, only, _ := strings.Cut(name, "@")
			read(t, root, name, "transcript.txt") // the app must exist
			if only == "" || only == *engine {
				listed[name] = append(listed[name], e.answer...)
			}
		}
	}
	return listed
}

// copyApps returns a copy of testdata/apps below the packages, where bundlers find those.
func copyApps(t *testing.T) string {
	slowtest.Step(t, "apps")
	if *appPackages == "" {
		t.Skip("needs -conform.apps")
	}
	links, err := net.Interfaces()
	must(t, err)
	if slices.ContainsFunc(links, func(link net.Interface) bool {
		return link.Flags&(net.FlagUp|net.FlagLoopback) == net.FlagUp
	}) {
		t.Fatal("cannot run the apps: they could reach the network; use .ci/run apps")
	}
	root, err := os.MkdirTemp(*appPackages, "apps")
	must(t, err)
	t.Cleanup(func() { os.RemoveAll(root) })
	must(t, os.CopyFS(root, os.DirFS("testdata/apps")))
	return root
}

// hasOwnPackages reports whether an app has the versions of a template, and nothing else. The
// packages of the other apps would hide what such a project lacks.
func hasOwnPackages(name string) bool {
	_, err := os.Stat(filepath.Join("testdata/apps", name, "package.json"))
	return err == nil
}

// placeApp returns the directory of an app. One with its own packages is copied to where CI has
// installed them.
func placeApp(t *testing.T, root, name string) string {
	if !hasOwnPackages(name) {
		return filepath.Join(root, name)
	}
	dir := filepath.Join(*appPackages+"-own", name)
	entries, err := os.ReadDir(dir)
	must(t, err)
	for _, e := range entries {
		if !slices.Contains([]string{"node_modules", "package-lock.json", "installed"}, e.Name()) {
			must(t, os.RemoveAll(filepath.Join(dir, e.Name())))
		}
	}
	must(t, os.CopyFS(dir, os.DirFS(filepath.Join(root, name))))
	must(t, os.WriteFile(filepath.Join(dir, "../harness.mjs"), read(t, root, "harness.mjs"), 0o644))
	return dir
}

// packagesOf returns the directory in which an app's packages are installed.
func packagesOf(dir string) string {
	if hasOwnPackages(filepath.Base(dir)) {
		return dir
	}
	return *appPackages
}

func findTool(name string) string { return filepath.Join(*appPackages, "node_modules/.bin", name) }

// prepareApp builds an app, and starts the database that it needs.
func prepareApp(t *testing.T, dir string) {
	name := filepath.Base(dir)
	if name == "pg" {
		startPostgres(t)
	}
	if build := builds[name]; build != nil {
		packages := packagesOf(dir)
		if packages != dir { // a framework takes the directory with package.json for the project
			must(t, os.Link(filepath.Join(dir, "../package.json"), filepath.Join(dir, "package.json")))
		}
		tool := newNode(t, dir, *appPackages, filepath.Join(packages, "node_modules/.bin", build[0]))
		// Prisma would download this engine, which `generate` does not use.
		tool.env = append(tool.env, "PRISMA_SCHEMA_ENGINE_BINARY=/bin/true")
		must(t, tool.makeCommand(build[1:]).Run())
	}
}

// startPostgres starts the server of the app pg. It refuses to run as root, and so gets another
// user ID in a namespace.
func startPostgres(t *testing.T, flags ...string) {
	p := &program{t: t, dir: t.TempDir(), log: newLog(t),
		argv: []string{"unshare", "--map-user=65534", "--map-group=65534"}}
	must(t, os.WriteFile(filepath.Join(p.dir, "password"), []byte("example"), 0o600))
	must(t, p.makeCommand([]string{"initdb", "--pgdata=db", "--no-sync", "--encoding=UTF8",
		"--username=app", "--auth=scram-sha-256", "--pwfile=password"}).Run())
	p.start("ready to accept",
		append([]string{"postgres", "-D", "db", "-h", "127.0.0.1", "-p", "9432", "-k", ""}, flags...)...)
}

func driveUnderWrangler(t *testing.T, dir string) []string {
	server, ready := newWrangler(t, dir, packagesOf(dir)), "Ready on "
	args := []string{"dev", "--ip=127.0.0.1", "--port=7423", "--persist-to=" + t.TempDir()}
	if filepath.Base(dir) == "react-router" { // only Vite starts the second Worker of its build
		server, ready = newNode(t, dir, *appPackages, findTool("vite")), "Local: "
		args = []string{"preview", "--host=127.0.0.1", "--port=7423"}
	}
	start := func() func() { return server.start(ready, args...) }
	return driveApp(t, dir, start(), start)
}

var wasmWarning = regexp.MustCompile(`Warning: .*: WebAssembly \(.*`)

// findFaultsOfRingfence returns why `deploy` refuses an app, and what goes wrong under `dev`.
func findFaultsOfRingfence(t *testing.T, dir string, want []byte) (faults []string) {
	check := newRingfence(t, dir)
	if check.makeCommand([]string{"deploy", "--dry-run"}).Run() != nil {
		faults = append(faults, "deploy: "+strings.Join(strings.Fields(check.log.String()), " "))
	}
	for _, warning := range wasmWarning.FindAllString(check.log.String(), -1) {
		faults = append(faults, "dry run: "+warning)
	}
	const broken = `[Bb]uild failed`
	server, data := newRingfence(t, dir), t.TempDir()
	start := func() func() { return server.start("tarted in |"+broken, "dev", "--data", data) }
	stop := start()
	if regexp.MustCompile(broken).MatchString(server.log.String()) {
		return append(faults, "dev: the build failed")
	}
	return append(faults, findFaults(driveApp(t, dir, stop, start), want)...)
}

// driveApp runs an app's drive.mjs against a server that has started, and returns the transcript.
func driveApp(t *testing.T, dir string, stop func(), start func() func()) (lines []string) {
	restart := func(_, _ string) any {
		stop()
		stop = start()
		return "done"
	}
	runClients(t, dir, "drive.mjs", restart, func(line string) { lines = append(lines, line) })
	return lines
}

// runClients runs a script that uses harness.mjs. It passes the script's commands to obey, and its
// other lines to print.
func runClients(t *testing.T, dir, script string, obey func(verb, arg string) any,
	print func(line string)) {
	// The clients of libraries keep timers and sockets, and leave some rejections unhandled.
	c := newNode(t, dir, *appPackages, "--unhandled-rejections=warn", "--input-type=module").
		makeCommand([]string{"--eval", fmt.Sprintf("await import('./%s'); process.exit()", script)})
	c.Stdout = nil
	out, err := c.StdoutPipe()
	must(t, err)
	in, err := c.StdinPipe()
	must(t, err)
	must(t, c.Start())
	for lines := bufio.NewScanner(out); lines.Scan(); {
		if command, ok := strings.CutPrefix(lines.Text(), "!"); ok {
			verb, arg, _ := strings.Cut(command, " ")
			fmt.Fprintln(in, obey(verb, arg))
		} else {
			print(lines.Text())
		}
	}
	if err := c.Wait(); err != nil {
		t.Errorf("%s: %v", script, err)
	}
}

// findFaults returns the lines that differ from those of a transcript.
func findFaults(got []string, transcript []byte) (faults []string) {
	want := strings.Split(strings.TrimSuffix(string(transcript), "\n"), "\n")
	for i := range max(len(got), len(want)) {
		if i >= len(got) {
			faults = append(faults, "missing: "+want[i])
		} else if i >= len(want) || got[i] != want[i] {
			faults = append(faults, got[i])
		}
	}
	return faults
}

// matchesList reports whether the faults are exactly those listed, where … stands for any text.
func matchesList(faults, listed []string) bool {
	return slices.EqualFunc(faults, listed, func(fault, line string) bool {
		pattern := "^" + strings.ReplaceAll(regexp.QuoteMeta(line), "…", ".*") + "$"
		return regexp.MustCompile(pattern).MatchString(fault)
	})
}

func TestAppMustFailExactlyAsListed(t *testing.T) {
	const transcript = "a: 1\nb: 2\n"
	listed := []string{"b: no …"}
	for got, matches := range map[string]bool{
		"a: 1|b: no sockets": true, "a: 1|b: 2": false, "a: 1|b: 3": false, "a: 1": false,
		"a: 0|b: no sockets": false, "a: 1|b: no sockets|c: 3": false,
	} {
		faults := findFaults(strings.Split(got, "|"), []byte(transcript))
		if matchesList(faults, listed) != matches {
			t.Errorf("%s has the faults %q; that they match should be %v", got, faults, matches)
		}
	}
}
