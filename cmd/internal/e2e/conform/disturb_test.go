//go:build slow

package conform

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/transport/client"
)

var rounds = flag.Int("conform.rounds", 1, "how often the apps meet each disturbance")

// disturbed are the apps that share the cluster.
var disturbed = []string{"agents-chat", "agents-mcp", "agents-state", "tldraw", "idle"}

// TestDisturbedAppsFinishOrAreTold gives testdata/apps/disturb.mjs a cluster to disturb. That
// script has the clients and the assertions.
func TestDisturbedAppsFinishOrAreTold(t *testing.T) {
	root := copyApps(t)
	s := startStage(t, root)
	runClients(t, root, "disturb.mjs", s.obey, func(line string) { fmt.Fprintln(t.Output(), line) })
}

// A stage is three nodes and a gateway, with the disturbed apps.
type stage struct {
	t             *testing.T
	ringfence     *program
	cluster       *local.Cluster
	ops           *ops.Client
	code, secrets int // how often each has changed
}

const stageShards = 6

func startStage(t *testing.T, root string) *stage {
	r := newRingfence(t, root)
	c, err := local.Start(local.Options{Nodes: 3, Dir: t.TempDir(), Level: "warn", Log: newLog(t),
		Env: r.env, Flags: addNodeJS("--workers", "--timing=slow", "--drain-timeout=15s",
			"--shards", strconv.Itoa(stageShards), allowMocks)})
	must(t, err)
	t.Cleanup(func() { must(t, c.Kill()) })
	_, err = c.WaitServing(t.Context())
	must(t, err)
	conn, err := client.Dial(t.Context(), c.Servers(), nil)
	must(t, err)
	t.Cleanup(func() { conn.Close() })
	r.env = append(r.env, "RINGFENCE_SERVER="+strings.Join(c.Servers(), ","))

	s := &stage{t: t, ringfence: r, cluster: c, ops: ops.At(conn, c.Servers()...)}
	for _, app := range disturbed {
		s.deploy(app)
	}
	r.start("web port at ", "gateway", "--workers", "--web=0.0.0.0:7423", allowMocks)
	s.heal()
	return s
}

// obey does a command of disturb.mjs. Nodes count from 1, and a disturbance answers with its
// milliseconds.
func (s *stage) obey(verb, arg string) any {
	began := time.Now()
	number, _ := strconv.Atoi(arg)
	switch verb {
	case "rounds":
		return *rounds
	case "disturbances":
		if slowtest.Pick(*rounds == 1, false) {
			return "deploy kill idle"
		}
		return "deploy secret stop kill idle"
	case "host":
		return findHost(arg) + ":7423"
	case "owner":
		return s.findOwner(arg)
	case "apps":
		return strings.Join(disturbed, " ")
	case "edit":
		s.editCode()
	case "deploy":
		s.deploy(arg)
	case "secret":
		s.secrets++
		s.putSecret()
	case "stop":
		must(s.t, s.cluster.All[number-1].Stop(s.t.Context()))
	case "kill":
		s.cluster.All[number-1].Kill()
	case "heal":
		s.heal()
	default:
		s.t.Fatalf("unknown command %s", verb)
	}
	return time.Since(began).Milliseconds()
}

// findHost gives each app a loopback address as its host name, which needs no resolver.
func findHost(app string) string {
	return fmt.Sprintf("127.0.1.%d", 1+slices.Index(disturbed, app))
}

var codeNumber = regexp.MustCompile(`const code = \d+`)

// editCode changes the code of all apps.
func (s *stage) editCode() {
	s.code++
	file := filepath.Join(s.ringfence.dir, "release.js")
	code := codeNumber.ReplaceAll(read(s.t, file), fmt.Appendf(nil, "const code = %d", s.code))
	must(s.t, os.WriteFile(file, code, 0o644))
}

func (s *stage) deploy(app string) {
	must(s.t, s.ringfence.makeCommand([]string{"deploy", app, "--host", findHost(app)}).Run())
}

func (s *stage) putSecret() {
	for _, app := range disturbed {
		c := s.ringfence.makeCommand([]string{"secret", "put", "SECRET"})
		c.Dir, c.Stdin = filepath.Join(c.Dir, app), strings.NewReader(strconv.Itoa(s.secrets))
		must(s.t, c.Run())
	}
}

// findOwner returns the number of the node that owns CLASS/KEY, or 0.
func (s *stage) findOwner(object string) int {
	id, err := actor.ParseID(object)
	must(s.t, err)
	where, err := s.ops.Where(s.t.Context(), id)
	must(s.t, err)
	return 1 + slices.Index(s.cluster.Servers(), where.Owner.Addr)
}

// heal starts the node that is down, and waits until each node has its share of the shards. Before
// that, an object could leave the node that is disturbed next.
func (s *stage) heal() {
	for _, n := range s.cluster.All {
		if !n.Alive() {
			must(s.t, s.cluster.Start(n))
		}
	}
	lacksShare := func(n ops.NodeStatus) bool {
		return n.State != "up" || n.Owned != stageShards/len(s.cluster.All)
	}
	for end := time.Now().Add(2 * patience); ; {
		status, err := s.ops.Status(s.t.Context())
		if err == nil && len(status.Moves) == 0 && !slices.ContainsFunc(status.Nodes, lacksShare) {
			return
		} else if time.Now().After(end) {
			s.t.Fatalf("the cluster has not healed: %+v, %v", status, err)
		}
		must(s.t, sleep.For(s.t.Context(), 100*time.Millisecond))
	}
}
