//go:build linux

package drill

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"strings"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
)

// followers are a standby and a mirror of the cluster, on one host.
type followers struct {
	*world
	standby, mirror *machine
}

// besideFollowers runs a restore, in half of the cases beside followers. That draw has a generator
// of its own, so it changes no other.
func (w *world) besideFollowers(restore func()) {
	if rand.New(rand.NewPCG(^w.seed, uint64(w.number))).IntN(2) == 0 {
		restore()
		return
	}
	w.announce("a standby and a mirror follow")

	f := &followers{world: w, standby: &machine{host: w.newHost(), disk: w.t.TempDir()},
		mirror: &machine{disk: w.t.TempDir()}}
	f.catchUp()
	restore()

	w.write(2)
	bookmark, err := w.ask("backup", "now", "--timeout", "1m")
	w.must(err)
	f.checkAdvice()
	f.catchUp()
	f.checkTakeover(strings.TrimSpace(bookmark))
}

// catchUp starts both with the ID of the present cluster, as setup does, and waits for them.
func (f *followers) catchUp() {
	launch := func(m *machine, args ...string) {
		c := f.standby.host.Enter(exec.Command(f.cfg.Binary, append(args, f.backupFlags()...)...))
		local.BindToParent(c)
		m.Process = cmdtest.Start(f.t, c, nil)
	}
	launch(f.standby, "restore", "--follow", "--data", f.standby.data(), "--http",
		f.standby.host.HTTP)
	launch(f.mirror, "mirror", "--follow", "--every", "2s", "--out", f.mirror.data())

	f.await("catch up", func() bool {
		return f.standby.isReady() && f.mirror.Runs() &&
			strings.Contains(f.mirror.Out.String(), "is at restore point "+f.cluster[:8])
	})
}

func (f *followers) await(what string, cond func() bool) {
	if !within(noticeTime, cond) {
		f.failf("the followers do not %s; /readyz: %v\n%v\n%v", what, f.standby.checkReady(),
			f.standby.Process, f.mirror.Process)
	}
	f.logf("the followers %s", what)
}

// checkAdvice wants /readyz, the mirror and a takeover to name the new cluster.
func (f *followers) checkAdvice() {
	advice := "--cluster " + f.cluster
	f.await("name the new cluster", func() bool {
		return strings.Contains(fmt.Sprint(f.standby.checkReady()), advice) &&
			strings.Contains(f.mirror.Out.String(), advice)
	})

	if out, err := f.finish(); !strings.Contains(fmt.Sprint(err), advice) {
		f.failf("a takeover from the old cluster does not name the new one: %v\n%s", err, out)
	}
}

// checkTakeover wants the standby, which is ready, to have a restore point without the bucket.
func (f *followers) checkTakeover(bookmark string) {
	out, err := f.finish("--offline")
	f.must(err)

	var report struct{ Moment restorePoint }
	f.must(json.Unmarshal([]byte(out), &report))
	if got := report.Moment.Name; got < bookmark || !strings.HasPrefix(got, f.cluster[:8]) {
		f.failf("the standby was ready at %s, before %s", got, bookmark)
	}
}

// finish stops both, and runs the command of a takeover. No node starts, so nothing is replaced.
func (f *followers) finish(flags ...string) (string, error) {
	f.standby.stop()
	f.mirror.stop()
	return f.run(append([]string{"restore", "--data", f.standby.data(), "--from", f.bucket,
		"--backup-key-file", f.keyFile, "--replace", "--yes", "--json"}, flags...)...)
}
