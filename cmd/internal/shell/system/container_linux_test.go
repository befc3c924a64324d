package system

import (
	"errors"
	"os"
	"os/exec"
	"testing"

	"golang.org/x/sys/unix"
)

func peekExit(pid int) error {
	return unix.Waitid(unix.P_PID, pid, new(unix.Siginfo), unix.WEXITED|unix.WNOWAIT, nil)
}

func startZombie(t *testing.T) *exec.Cmd {
	c := exec.Command("sh", "-c", "exit 7")
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	if err := peekExit(c.Process.Pid); err != nil {
		t.Fatal(err)
	}
	return c
}

func TestOnlyChildrenThatNobodyAwaitsAreReaped(t *testing.T) {
	orphan := startZombie(t).Process
	pid := orphan.Pid
	if err := orphan.Release(); err != nil {
		t.Fatal(err)
	}

	seen := reapSeen(nil)
	awaited := startZombie(t)
	seen = reapSeen(seen)
	if hasPidfds() {
		reapSeen(seen)
	}

	if err := peekExit(pid); !errors.Is(err, unix.ECHILD) {
		t.Errorf("the orphan is left: %v", err)
	}
	waitErr := awaited.Wait()
	if awaited.ProcessState.ExitCode() != 7 {
		t.Errorf("the exit code is lost: %v", waitErr)
	}
}

func TestTheVolumeReplacesOnlyAnUnusableDefaultTempDir(t *testing.T) {
	dir := t.TempDir()
	missing := dir + "/missing"
	for _, c := range []struct{ given, usual, volume, want string }{
		{"", missing, dir, dir},
		{"", dir, dir, ""},
		{"", missing, missing, ""},
		{missing, missing, dir, missing},
	} {
		t.Setenv("TMPDIR", c.given)
		ensureTempDir(c.usual, c.volume)
		if got := os.Getenv("TMPDIR"); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
