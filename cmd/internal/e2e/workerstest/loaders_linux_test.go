//go:build slow

package workerstest

import (
	"os"
	"os/exec"
	"runtime"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"
)

func saveLoader(t *testing.T, dir, answer string) string {
	save(t, dir, files{"wrangler.jsonc": `{"name": "host", "main": "w.js",
		"compatibility_date": "2026-06-01", "worker_loaders": [{"binding": "LOADER"}]}`,
		"w.js": `export default { fetch: (request, env) => env.LOADER?.load({
			compatibilityDate: "2026-06-01", mainModule: "a.js", modules: {
				"a.js": "import text from 't'; export default { fetch: () => new Response(text) }",
				t: { text: "` + answer + `" } },
		}).getEntrypoint().fetch(request) ?? new Response("no loader") }`})
	return dir
}

// forbidSeccomp keeps the processes that this goroutine starts from confining their children, as a
// unit's SystemCallFilter can. The filter ends with the goroutine's thread.
func forbidSeccomp(t *testing.T) {
	runtime.LockOSThread()
	filter := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS}, // the number of the call
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: unix.SYS_SECCOMP, Jf: 1},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ERRNO | uint32(unix.EPERM)},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ALLOW},
	}
	check(t, unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0))
	_, _, errno := unix.Syscall(unix.SYS_PRCTL, unix.PR_SET_SECCOMP, unix.SECCOMP_MODE_FILTER,
		uintptr(unsafe.Pointer(&unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]})))
	if errno != 0 {
		t.Fatal(errno)
	}
}

func TestLoaderNeedsASandboxInEachProcess(t *testing.T) {
	t.Parallel()
	dir := saveLoader(t, t.TempDir(), "loaded")
	c := startCluster(t, dir, 1, false, "slow")
	c.does("deploy").lacks("not supported|sandbox")
	c.answers("", "/", "loaded")
	c.does("deploy", "--name", "pr", "--host", "pr.test")
	c.answers("pr.test", "/", "loaded")
	c.awaitOutput(false, "cannot confine", "doctor")

	forbidSeccomp(t)
	gateway := program(t, "", "gateway", "--workers", "--web", "127.0.0.1:0", "--server",
		c.Servers()[0])
	gateway.Stderr = c.log
	check(t, gateway.Start())
	t.Cleanup(func() { _ = gateway.Wait() }) // the test's context ends it

	c.awaitOutput(true, "cannot confine loaded code", "doctor")
	saveLoader(t, dir, "newer")
	c.refuses("deploy").says("gateway .* cannot confine loaded code")
	c.answers("", "/", "loaded")
}

func TestOnlyDevLoadsWithoutASandbox(t *testing.T) {
	t.Parallel()
	// A cluster starts its nodes on other threads, so this whole process must inherit the filter.
	const filtered = "RINGFENCE_TEST_FILTERED"
	if os.Getenv(filtered) == "" {
		forbidSeccomp(t)
		again := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
		again.Env = append(os.Environ(), filtered+"=1")
		if out, err := again.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		return
	}

	dir := saveLoader(t, t.TempDir(), "loaded")
	dev := startDev(t, dir)
	dev.answers("/", "loaded")
	dev.find("loaded code runs without a sandbox")

	c := startCluster(t, dir, 1, false, "slow")
	c.refuses("deploy").says("LOADER.* cannot confine loaded code: seccomp.*--allow-missing")
	c.does("deploy", "--allow-missing").says("undefined in env: LOADER")
	c.answers("", "/", "no loader")
}

func TestKitLoadsWorkers(t *testing.T) {
	runNodeTest(t, saveLoader(t, kitProject(t), "loaded"), kitTest(`
		assert.equal(await notes(await startWorker(t, { migrate: false })), "loaded")`))
}
