//go:build slow

package main

import (
	"bufio"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"syscall"
	"testing"
)

// installLauncher installs npm's command globally, with a script in place of the binary.
func installLauncher(t *testing.T, script string) *machine {
	m := newMachine(t, "node", "npm")
	m.followPage("npm")
	binary := filepath.Join(m.home, "lib/node_modules/@ringfence/linux-"+npmCPU[runtime.GOARCH],
		"ringfence")
	m.check(os.WriteFile(binary, []byte(script), 0o755))
	return m
}

func TestLauncherPassesArgumentsStreamsAndTheExitCode(t *testing.T) {
	m := installLauncher(t, "#!/bin/sh\nread in; read more <&5\n"+
		`printf '[%s]' "$@" "$in" "$more"; echo err >&2; exit 3`)
	got := m.runScript(`echo more >file
		echo in | ringfence '' 'a "b"' '$HOME;*' --help /dev/fd/5 5<file 2>&1 || echo "code $?"`)
	if want := `[][a "b"][$HOME;*][--help][/dev/fd/5][in][more]err` + "\ncode 3"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestLauncherLeavesADescriptorThatIsNotOpenToTheBinary(t *testing.T) {
	m := installLauncher(t, "#!/bin/sh\necho \"$@\"")
	if got := m.runScript("ringfence /dev/fd/777"); got != "/dev/fd/777" {
		t.Errorf("got %q, want the argument", got)
	}
}

// The binary ignores these. Node.js opens a debugger's port at the first, and ends at the second.
func TestLauncherIgnoresTheUserSignals(t *testing.T) {
	m := installLauncher(t, "#!/bin/sh\ntrap 'exit 3' TERM\n"+
		"kill -USR1 $PPID; kill -USR2 $PPID; kill -TERM $PPID\n"+
		"node -e 'setTimeout(() => {}, 1000)'")
	if got := m.runScript(`ringfence 2>&1 || echo "code $?"`); got != "code 3" {
		t.Errorf("got %q, want only code 3", got)
	}
}

// A terminal sends Ctrl-C to the whole process group. A second signal would cut a stop short.
func TestLauncherForwardsEachSignalOnce(t *testing.T) {
	m := installLauncher(t, `#!/usr/bin/env node
		for (const s of ["SIGINT", "SIGHUP", "SIGQUIT"]) process.on(s, () => console.log(s))
		console.log(process.pid)
		setTimeout(() => {}, 60_000)`)
	c := m.prepareScript("exec ringfence")
	c.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	out, err := c.StdoutPipe()
	m.check(err)
	m.check(c.Start())
	lines, launcher := bufio.NewScanner(out), c.Process.Pid
	lines.Scan()
	binary, err := strconv.Atoi(lines.Text())
	m.check(err)
	if group, _ := syscall.Getpgid(binary); group == launcher {
		t.Error("the binary is in the launcher's process group")
	}
	m.check(syscall.Kill(-launcher, syscall.SIGHUP)) // ignored without a terminal, as under nohup
	for name, s := range map[string]syscall.Signal{"SIGINT": syscall.SIGINT,
		"SIGQUIT": syscall.SIGQUIT} {
		m.check(syscall.Kill(-launcher, s))
		lines.Scan()
		if lines.Text() != name {
			t.Errorf("the binary has received %q, want %s", lines.Text(), name)
		}
	}
	m.check(c.Process.Signal(syscall.SIGTERM))
	if lines.Scan() {
		t.Errorf("the binary has also received %s", lines.Text())
	}
	if err := c.Wait(); err == nil || err.Error() != "signal: terminated" {
		t.Errorf("the launcher has ended with %v, want the signal that ended the binary", err)
	}
}

func TestLauncherNeedsNoShellAndTakesTheBinaryAlongWhenKilled(t *testing.T) {
	m := newMachine(t, "node", "npm")
	m.followPage("npm")
	m.check(os.Remove(m.home + "/bin/sh"))
	c := exec.CommandContext(t.Context(), "node", m.home+"/bin/ringfence", "up", "--nodes", "1",
		"--base-port", "0")
	c.Dir, c.Env = m.home, m.env
	out, err := c.StdoutPipe()
	m.check(err)
	m.check(c.Start())
	lines := bufio.NewScanner(out)
	if !lines.Scan() {
		t.Fatalf("up has printed nothing: %v", c.Wait())
	}
	m.check(c.Process.Kill())
	for lines.Scan() { // the output ends when the binary has ended
	}
	if err := c.Wait(); err == nil {
		t.Error("up has ended by itself")
	}
}
