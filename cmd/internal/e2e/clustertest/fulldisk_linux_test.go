package clustertest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/e2e/disktest"
	"github.com/ringfence/ringfence/cmd/internal/e2e/rig"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// smallDisk mounts a small file system for the test.
func smallDisk(t *testing.T, size string) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), disktest.RealDir)
	if err := rig.MountTmpfs(t, dir, size); err != nil {
		t.Skipf("a full disk needs a file system of its own, and only root may mount one: %v", err)
	}
	return dir
}

// fill uses up the space that is left under dir.
func fill(t *testing.T, dir string) (ballast string) {
	t.Helper()
	mustDo(t, rig.Fill(dir))
	return filepath.Join(dir, rig.Ballast)
}

// TestFullDisk fills the disk of a running node. The node ends and says why, and does so again when
// it is restarted. Once there is space, it still has everything that it acknowledged.
func TestFullDisk(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	disk := smallDisk(t, "160m")
	addrs, err := local.FreeAddrs(1)
	if err != nil {
		t.Fatal(err)
	}
	data := filepath.Join(disk, "data")
	p := &cmdtest.Node{Number: 1, Listen: addrs[0].Listen, Err: cmdtest.NewOutput(),
		Args: []string{"node", "--data", data, "--listen", addrs[0].Listen,
			"--gossip", addrs[0].Gossip, "--http", addrs[0].HTTP}}
	acked := 0
	increment := func() bool {
		ok := cmdtest.Run(t, "call", "Counter/x", "Increment", "1", "--server", p.Listen,
			"--timeout", "2s").Code == 0
		if ok {
			acked++
		}
		return ok
	}
	// wantFull keeps the disk full, even if the node removes files, and keeps the node writing
	// until it ends.
	ballast := ""
	wantFull := func() {
		t.Helper()
		began := time.Now()
		for deadline, running := time.After(time.Minute), true; running; {
			ballast = fill(t, disk)
			increment()
			select {
			case <-p.Ended:
				running = false
			case <-deadline: // it takes up to 10 s on a quiet machine
				t.Fatalf("the node goes on; stderr:\n%s", p.Err)
			default:
			}
		}
		t.Logf("the node ended %v after its disk was full", time.Since(began))
		lines := strings.Split(strings.TrimSpace(p.Err.String()), "\n")
		last := lines[len(lines)-1]
		if code := p.Cmd.ProcessState.ExitCode(); code != shell.ExitError ||
			!strings.Contains(last, data) || !strings.Contains(last, "free some space") {
			t.Errorf("exit code %d, and the last line should say what to do: %s", code, last)
		}
		if len(lines) > 20 || strings.Contains(p.Err.String(), "goroutine") ||
			strings.Contains(p.Err.String(), "stack trace") {
			t.Errorf("too many words on stderr:\n%s", p.Err)
		}
	}
	p.Start(t)
	p.WaitServing(t)
	for range 3 {
		if !increment() {
			t.Fatalf("an increment failed; stderr:\n%s", p.Err)
		}
	}
	wantFull()
	p.Start(t)
	wantFull()
	if err := os.Remove(ballast); err != nil {
		t.Fatal(err)
	}
	p.Start(t)
	p.WaitServing(t)
	var n int
	cmdtest.Run(t, "call", "Counter/x", "Increment", "0", "--server", p.Listen).Decode(t,
		&n)
	if n < acked {
		t.Errorf("the counter is at %d, and %d increments were acknowledged", n, acked)
	}
	p.Terminate(t)
}

// TestDoctorSeesNearlyFullDisk leaves a running node less than a twentieth of its disk.
func TestDoctorSeesNearlyFullDisk(t *testing.T) {
	slowtest.Only(t)
	disk := smallDisk(t, "160m")
	at, err := local.FreeAddrs(1)
	if err != nil {
		t.Fatal(err)
	}
	out := startNode(t, []string{"node", "--data", filepath.Join(disk, "data"),
		"--listen", at[0].Listen, "--gossip", at[0].Gossip, "--http", "off"})
	if !out.Wait(time.After(time.Minute), nil, "serving at") {
		t.Fatal("the node does not serve")
	}
	var fs unix.Statfs_t
	if err := unix.Statfs(disk, &fs); err != nil {
		t.Fatal(err)
	}
	ballast := make([]byte, int64(fs.Bavail)*int64(fs.Bsize)-4<<20)
	if err := os.WriteFile(filepath.Join(disk, "ballast"), ballast, 0o600); err != nil {
		t.Fatal(err)
	}
	cmdtest.Eventually(t, "the doctor names the disk", func() bool {
		o := cmdtest.Run(t, "doctor", "--server", at[0].Listen)
		return o.Code == shell.ExitError && strings.Contains(o.Stdout, "nearly full")
	})
}
