package main

import (
	"bufio"
	"os/exec"
	"testing"
	"time"
)

// The shell only waits. Its child works until it has used 100 ms, and ends after a line on stdin.
func TestCPUTimeIncludesChildren(t *testing.T) {
	c := exec.CommandContext(t.Context(), "sh", "-c", `(
		while read -r _ _ _ _ _ _ _ _ _ _ _ _ _ user system _ </proc/self/stat &&
			[ $((user + system)) -lt 10 ]; do :; done
		echo the child runs; read -r _); echo the child has ended; read -r _`)
	in, err := c.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := c.StdoutPipe()
	if err == nil {
		err = c.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	readings := 0
	for lines := bufio.NewScanner(out); lines.Scan(); readings++ {
		used, err := cpuOf(c.Process.Pid)
		if err != nil || used < 90*time.Millisecond || used > 180*time.Millisecond {
			t.Errorf("%s: got %v, %v; want about 100 ms", lines.Text(), used, err)
		}
		if _, err := in.Write([]byte("\n")); err != nil {
			t.Error(err)
		}
	}
	if err := c.Wait(); err != nil || readings != 2 {
		t.Errorf("the shell ended after %d readings: %v", readings, err)
	}
}
