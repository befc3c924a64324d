//go:build linux

package drill

import (
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
)

const (
	shards = 6
	// maxExits is how often a node exits before the platform leaves it to the operator.
	maxExits = 2
	// startTime is how long a platform waits for /readyz.
	startTime = 90 * time.Second
	// rolloutTime is how long one machine of a rollout may take, with the replacement of a member.
	rolloutTime = 2 * time.Minute
)

// world is the machines and the bucket of one seed, and the platform that runs them.
type world struct {
	t     *testing.T
	cfg   Config
	seed  uint64
	dir   string
	began time.Time
	drawn []string
	load  *load
	step
	network

	size     int // the number of machines that the draws ask for
	made     int // all machines so far
	machines []*machine
	oldSite  []*machine // those that a takeover has left running
	cluster  string     // its ID
	name     string     // its --cluster-name, if any

	bucket          string
	keyFile         string
	newestPoint     restorePoint
	isBucketAway    bool
	isBucketEmptied bool
	isCodeBroken    bool
}

func (w *world) create(size int) {
	w.name = []string{"", "shop", "shop"}[w.fleetRand.IntN(3)]
	w.announce("create a cluster of %d, named %q", size, w.name)
	w.createNetwork()
	w.size = size
	w.load = newLoad()
	w.bucket = w.newBucket()
	w.rotateKey()

	w.startSite(w.newMachine(w.newHost()))
	w.deploy("")
}

// startSite forms a cluster on one machine, lets the others join, and moves the callers there.
func (w *world) startSite(first *machine) {
	w.machines = []*machine{first}
	w.start(first)
	w.mustBeReady(first)
	w.cluster = w.directory().Cluster
	w.must(w.load.connect(first.Listen))

	for len(w.machines) < w.size {
		w.add(w.newHost())
	}
	for _, m := range w.machines {
		w.mustBeReady(m)
	}
}

func (w *world) newMachine(h *host) *machine {
	w.made++
	m := &machine{Node: cmdtest.Node{Number: w.made, Binary: w.cfg.Binary, Err: cmdtest.NewOutput()}}
	m.moveTo(h)
	w.mountDisk(m)
	return m
}

// add starts a new machine, which joins the cluster.
func (w *world) add(h *host) *machine {
	m := w.newMachine(h)
	w.machines = append(w.machines, m)
	w.start(m)
	return m
}

// destroy deletes a machine with its disk.
func (w *world) destroy(m *machine) {
	w.erase(m)
	w.machines = w.where(func(other *machine) bool { return other != m })
	w.route()
}

func (w *world) where(cond func(*machine) bool) []*machine {
	return slices.DeleteFunc(slices.Clone(w.machines), func(m *machine) bool { return !cond(m) })
}

// present returns the machines that should serve.
func (w *world) present() []*machine {
	return w.where(func(m *machine) bool { return !m.isAway && !m.isStranger })
}

// route tells the load which web ports to use, as a load balancer would.
func (w *world) route() {
	var ports []string
	for _, m := range w.present() {
		if m.Runs() {
			ports = append(ports, m.host.Web)
		}
	}
	w.load.setPorts(ports)
}

// start starts or resumes a machine's node, unless it runs.
func (w *world) start(m *machine) {
	m.isAway = false
	m.exits = 0
	m.Signal(local.ResumeSignal)
	w.load.visits.forget(m.host.Web)
	if !m.Runs() {
		w.launch(m)
	}
	w.route()
}

func (w *world) restart(m *machine) {
	m.stop()
	w.start(m)
}

func (w *world) hasStrangerAt(h *host) bool {
	return len(w.where(func(m *machine) bool { return m.isStranger && m.host == h })) > 0
}

// launch starts a node with the cluster's flags.
func (w *world) launch(m *machine) {
	seeds := w.where(func(other *machine) bool {
		return !m.isStranger && !(m.isPicky && w.hasStrangerAt(other.host))
	})
	w.launchAs(m, w.name, w.bucket, seeds)
}

func (w *world) launchAs(m *machine, name, bucket string, seeds []*machine) {
	m.Args = []string{"node", "--data", m.data(), "--listen", m.Listen, "--web", m.host.Web,
		"--web-open", "--workers", "--fetch-allow", w.upstream, "--shards", strconv.Itoa(shards),
		"--timing", "slow", "--replace-after", "20s", "--scrub-every", "5s", "--backup", bucket,
		"--backup-key-file", w.keyFile, "--log-level", "info"}
	if name != "" {
		m.Args = append(m.Args, "--cluster-name", name)
	}
	if m.leavesOnStop {
		m.Args = append(m.Args, leaveOnStop)
	}
	for _, seed := range seeds {
		if seed != m {
			m.Args = append(m.Args, "--join", seed.host.Gossip)
		}
	}

	m.logStart = len(m.Err.String())
	w.load.visits.forget(m.host.Web)
	c := m.host.Enter(exec.Command(m.Binary, m.Args...))
	local.BindToParent(c)
	m.Process = cmdtest.Start(w.t, c, m.Err)
}

// supervise starts the nodes that have exited by themselves, as systemd would. It also ends a
// fault of the network whose time is over.
func (w *world) supervise() {
	if len(w.cut) > 0 && time.Since(w.brokenAt) > linkTime {
		w.repairLinks()
	}

	for _, m := range w.machines {
		if m.Runs() || m.isAway || m.hasGivenUp() {
			continue
		}

		w.logf("%v has exited: %s", m, m.lastError())
		if isCrash(m.lastError()) {
			w.failf("%v has crashed: %s", m, m.lastError())
		}
		m.exits++
		m.lastExit = time.Now()
		if !m.hasGivenUp() {
			w.launch(m)
		}
	}
	w.route()
}

func (w *world) awaitReady(m *machine) bool { return w.awaitReadyFor(m, startTime) }

func (w *world) awaitReadyFor(m *machine, limit time.Duration) (isReady bool) {
	within(limit, func() bool {
		w.supervise()
		isReady = m.isReady()
		return isReady || m.hasGivenUp()
	})
	return isReady
}

func (w *world) mustBeReady(m *machine) {
	if !w.awaitReady(m) {
		w.failf("%v does not become ready: %v", m, m.checkReady())
	}
}

// servers returns the value of --server.
func (w *world) servers() string {
	var addrs []string
	for _, m := range w.where(func(m *machine) bool { return !m.isStranger }) {
		addrs = append(addrs, m.Listen)
	}
	return strings.Join(addrs, ",")
}

func (w *world) isMixed() bool {
	return slices.ContainsFunc(w.machines, func(m *machine) bool { return m.Binary != w.cfg.Binary })
}
