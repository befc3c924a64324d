//go:build slow

package setupcmd_test

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/e2e/rig"
)

// The stand-ins. systemctl runs the unit's command as its user, with its one capability.
const (
	useradd = `#!/bin/sh
echo "useradd $*" >> /mnt/calls
echo ringfence:x:4242:4242::/:/bin/false >> /etc/passwd
`
	systemctl = `#!/bin/sh
echo "systemctl $*" >> /mnt/calls
test -e /mnt/broken && { echo the job has failed; exit 1; }
test "$1" = restart || exit 0
if test -e /mnt/pid; then
	kill $(cat /mnt/pid)
	flock /mnt/lock true
fi
exec 9> /mnt/lock
flock 9
setpriv --reuid 4242 --regid 4242 --clear-groups --inh-caps +net_bind_service \
	--ambient-caps +net_bind_service \
	$(sed -n 's/^ExecStart=//p' /etc/systemd/system/ringfence.service) >> /mnt/log 2>&1 &
echo $! > /mnt/pid
`
)

// machine is a set of namespaces with its own /etc, /var/lib, network and processes.
type machine struct {
	t           *testing.T
	pid         string
	isContainer bool
}

func newMachine(t *testing.T) *machine {
	if os.Geteuid() != 0 {
		t.Skip("setpriv needs root")
	}
	for _, tool := range []string{"ip", "nsenter", "setpriv", "systemd-analyze"} {
		if _, err := exec.LookPath(tool); err != nil {
			t.Skipf("needs a program that is not installed: %v", err)
		}
	}
	dir := t.TempDir()
	check(t, os.WriteFile(filepath.Join(dir, "useradd"), []byte(useradd), 0o755))
	check(t, os.WriteFile(filepath.Join(dir, "systemctl"), []byte(systemctl), 0o755))
	c := exec.Command("sh", "-ec", `
		mount --make-rprivate /
		mount -t proc proc /proc
		for d in /mnt /run /var/lib /usr/local/bin; do mount -t tmpfs -o mode=755 none $d; done
		cp -a /etc /mnt/etc
		mount --bind /mnt/etc /etc
		rm -rf /etc/ringfence /etc/systemd/system/ringfence.service /etc/resolv.conf
		sed -i /^ringfence:/d /etc/passwd
		printf '127.0.1.1 ops.test\n' > /etc/hosts
		cp useradd systemctl /usr/local/bin
		ip link set lo up
		echo ready
		exec cat`)
	c.Dir, c.SysProcAttr = dir, &syscall.SysProcAttr{
		Cloneflags: syscall.CLONE_NEWNS | syscall.CLONE_NEWNET | syscall.CLONE_NEWPID}
	_, err := c.StdinPipe() // when cat ends, so do all processes of the machine
	check(t, err)
	cmdtest.Start(t, c, nil).AwaitLine(t, "ready")
	return &machine{t: t, pid: strconv.Itoa(c.Process.Pid)}
}

// run runs lines of shell, in which $R is the program.
func (m *machine) run(script string) (string, error) {
	exe, err := os.Executable()
	check(m.t, err)
	args := []string{"--target", m.pid, "--mount", "--net", "--pid"}
	if m.isContainer {
		args = append(args, "--all")
	}
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute) // also in a clean-up
	defer cancel()
	c := exec.CommandContext(ctx, "nsenter", append(args, "sh", "-ec", script)...)
	c.Env = []string{"PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "R=" + exe,
		cmdtest.ProgramEnv + "=1"}
	out, err := c.CombinedOutput()
	return string(out), err
}

func (m *machine) must(script string) string {
	m.t.Helper()
	out, err := m.run(script)
	if err != nil {
		log, _ := m.run("tail -20 /mnt/log")
		m.t.Fatalf("%s: %v\n%s\n%s", script, err, out, log)
	}
	return out
}

func TestSetupMakesAServiceThatIsNotRoot(t *testing.T) {
	t.Parallel()
	a, b := newMachine(t), newMachine(t)
	rig.Host{PID: a.pid}.Shell(t, "ip link add eth0 type veth peer name eth0 netns "+b.pid)
	for i, m := range []*machine{a, b} { // the only private address is that of docker0
		m.must(`ip addr add 198.51.100.` + strconv.Itoa(i+1) + `/24 dev eth0; ip link set eth0 up
			ip link add docker0 type veth peer name container
			ip addr add 172.17.0.1/16 dev docker0; ip link set docker0 up
			mkdir -m 700 /mnt/private; cp $R /mnt/private/shop`)
	}
	b.must(`echo 198.51.100.1 ops.test > /etc/hosts`)

	says(t, b.must("$R setup new.test --dir /mnt/new --shards 1"), "new.test is not in DNS")
	says(t, b.must("$R setup ops.test --dir /mnt/ops --shards 1"), "points at 198.51.100.1")

	for _, web := range []string{":443", ":8443"} { // the second fails at port 80
		says(t, b.must("setpriv --bounding-set -net_bind_service $R node --data /mnt/plain --web "+
			web+" --acme=https://127.0.0.1:1/dir || true"), "capability CAP_NET_BIND_SERVICE")
	}

	const setup = `umask 077; /mnt/private/shop setup ops.test --shards 4 --timing slow \
		--acme https://127.0.0.1:1/dir --timeout 1m`
	out, err := a.run("touch /mnt/broken; " + setup)
	says(t, out, "the job has failed", "journalctl")
	if err == nil || loginLine.MatchString(out) {
		t.Fatalf("got %v:\n%s", err, out)
	}
	out = a.must("rm /mnt/broken; " + setup)
	t.Log(out)
	says(t, out, "The node serves at 198.51.100.1.", "  80 ", "  443 ", "  7420 ", "  7421 ",
		" login rf1_")
	says(t, a.must(`cd /proc/$(cat /mnt/pid); cat cmdline status; ss -ltn`),
		"/usr/local/bin/shop", "Uid:\t4242", ":80 ", ":443 ", "127.0.0.1:7422 ")
	out = a.must(`systemd-analyze verify --man=no /etc/systemd/system/ringfence.service`)
	if strings.Contains(out, "ringfence.service") { // it only warns of unknown keys
		t.Errorf("systemd-analyze verify: %s", out)
	}

	const state = `cat /mnt/pid
		find /etc/ringfence /etc/systemd/system /etc/passwd -printf '%p %C@\n'`
	before := a.must(state)
	says(t, a.must(setup), "nothing changes")
	if after := a.must(state); after != before {
		t.Errorf("it has changed\n%s\nto\n%s", before, after)
	}

	// Root needs no flags. setup does not wait for the first order, which fails: the CA is down.
	says(t, a.must("$R status"), "198.51.100.1:7420")
	cmdtest.Eventually(t, "doctor names the failed order", func() bool {
		out = a.must("$R doctor || true")
		return strings.Contains(out, "the CA does not answer")
	})
	says(t, out, "ops.test")
	const create = "$R token create --role node 2> /dev/null"
	out = b.must("/mnt/private/shop setup --timeout 1m --join " + a.must(create))
	t.Log(out)
	says(t, out, "The node serves at 198.51.100.2.", "has 2 servers", "stops both")

	// Only the first server has the backup's directory.
	says(t, a.must(setup+" --backup /mnt/backup/shop"), "Copy /etc/ringfence/backup.key",
		"every server must mount")
	third := a.must(create)
	if out, err = b.run("/mnt/private/shop setup --join " + third); err == nil {
		t.Errorf("it joins without the backup:\n%s", out)
	}
	says(t, out, "mount the same directory")
}
