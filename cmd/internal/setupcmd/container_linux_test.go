//go:build slow

package setupcmd_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/e2e/rig"
)

// container is a Debian with systemd as its first process. It has an overlay of the root, and a
// network namespace that outlives its boots. This machine's own service manager knows nothing of
// it.
type container struct {
	*machine
	dir, root, nas string
	net            rig.Host
	cgroups        []string
	box            *exec.Cmd // systemd-nspawn; nil while it is off
}

// bootScript runs the root's own systemd-nspawn, so this machine needs none.
const bootScript = `
for g in $CGROUPS; do mkdir -p $g; echo $$ > $g/cgroup.procs; done
mount -t tmpfs none /run
mount -t overlay -o lowerdir=$ROOT,upperdir=up,workdir=work none root
LIB=$ROOT/usr/lib/$(uname -m)-linux-gnu
exec $LIB/ld-linux-*.so.? --library-path $LIB:$LIB/systemd $ROOT/usr/bin/systemd-nspawn -qb -D root \
	-M $NAME --register=no --keep-unit --resolv-conf=off --timezone=off --link-journal=no \
	--console=pipe --bind=$NAS:/nas > console 2>&1`

// newContainer boots one whose /mnt/backup is from a file server. That is the directory nas, and
// answers only while it has the file up.
func newContainer(t *testing.T, name, root, nas string, files map[string]string) *container {
	c := &container{machine: &machine{t: t, isContainer: true}, root: root, nas: nas,
		dir: filepath.Join(t.TempDir(), name), net: rig.NewHost(t)}
	files["usr/sbin/mount.nas"] = "#!/bin/sh\ntest -e /nas/up && exec mount --bind /nas/export $2\n" +
		"exit 32\n"
	files["etc/fstab"] = "nas:/export /mnt/backup nas nofail,_netdev 0 0\n"
	files["etc/hostname"], files["etc/resolv.conf"] = name, ""
	for path, text := range files {
		path = filepath.Join(c.dir, "up", path)
		check(t, os.MkdirAll(filepath.Dir(path), 0o755))
		check(t, os.WriteFile(path, []byte(text), 0o755))
	}
	for _, dir := range []string{"up/mnt/backup", "up/mnt/home", "work", "root"} {
		check(t, os.MkdirAll(filepath.Join(c.dir, dir), 0o755))
	}

	mounts, _ := exec.Command("sh", "-c", "findmnt -n -t cgroup2 -o TARGET; "+
		"findmnt -n -t cgroup -O name=systemd -o TARGET").Output() // one of them may be missing
	for mount := range strings.FieldsSeq(string(mounts)) {
		c.cgroups = append(c.cgroups, fmt.Sprint(mount, "/ringfence-test-", os.Getpid(), name))
	}
	t.Cleanup(c.cutPower)
	c.boot()
	return c
}

func (c *container) boot() {
	c.t.Helper()
	c.box = c.net.Enter(exec.Command("unshare", "--mount", "sh", "-ec", bootScript))
	c.box.Dir, c.box.Env = c.dir, append(os.Environ(), "SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=1",
		"ROOT="+c.root, "NAS="+c.nas, "NAME="+filepath.Base(c.dir),
		"CGROUPS="+strings.Join(c.cgroups, " "))
	check(c.t, c.box.Start())

	cmdtest.EventuallyWithin(c.t, 3*time.Minute, "the boot of "+c.dir, func() bool {
		pid, _ := exec.Command("pgrep", "-x", "-P", fmt.Sprint(c.box.Process.Pid), "systemd").Output()
		c.pid = strings.TrimSpace(string(pid))
		state, _ := c.run("systemctl is-system-running")
		return strings.Contains(state, "running\n") || strings.Contains(state, "degraded")
	})
}

func (c *container) shutDown() {
	_, _ = c.run("systemctl poweroff") // that may end the command too
	c.awaitEnd()
}

// cutPower kills the first process, and with it all others.
func (c *container) cutPower() {
	if c.box == nil {
		return
	}
	if c.t.Failed() {
		log, _ := c.run("journalctl -u ringfence -n 25 --no-pager")
		console, _ := os.ReadFile(filepath.Join(c.dir, "console"))
		c.t.Logf("%s:\n%s%s", c.dir, log, console[max(0, len(console)-500):])
	}

	if c.pid == "" || exec.Command("sh", "-c", "kill -9 "+c.pid).Run() != nil {
		_ = c.box.Process.Kill() // it may have ended
	}
	c.awaitEnd()
}

func (c *container) awaitEnd() {
	_ = c.box.Wait() // its code says nothing
	c.box, c.pid = nil, ""
	for _, dir := range c.cgroups {
		cmdtest.Eventually(c.t, "the removal of "+dir, func() bool {
			_ = exec.Command("find", dir, "-depth", "-type", "d", "-delete").Run()
			_, err := os.Stat(dir)
			return err != nil
		})
	}
}
