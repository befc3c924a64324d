package clustertest

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

func TestDoctorLeadsAServerWithAnEmptyDiskBackToItsCluster(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	certs := newCertificates(t, "shop")
	admin := certs.issue("admin", "ann")
	nodes := cmdtest.StartNodes(t, 3, "--shards", "4", "--timing", "slow",
		"--tls", certs.issue("node", "all"))
	run := func(n *cmdtest.Node, args ...string) cmdtest.Outcome {
		return cmdtest.Run(t, append(args, "--server", n.Listen, "--tls", admin)...)
	}
	awaitDoctor := func(n *cmdtest.Node, code int, pattern string) (group string) {
		t.Helper()
		cmdtest.Eventually(t, "doctor says "+pattern, func() bool {
			o := run(n, "doctor")
			match := regexp.MustCompile(pattern).FindStringSubmatch(o.Stdout)
			if match != nil {
				group = match[len(match)-1]
			}
			return match != nil && o.Code == code
		})
		return group
	}
	lost, kept := nodes[0], nodes[1]
	replaceDisk := func(flags ...string) {
		lost.Kill(t)
		for _, flag := range []string{"--join", "--bootstrap-expect", "--data", "--cluster-name"} {
			if i := slices.Index(lost.Args, flag); i >= 0 {
				lost.Args = slices.Delete(lost.Args, i, i+2)
			}
		}
		lost.Args = slices.Concat(lost.Args, flags, []string{"--data", t.TempDir()})
		lost.Start(t)
		lost.WaitServing(t)
	}
	findCluster := func(n *cmdtest.Node) string {
		return strings.Fields(run(n,
			"status").Stdout)[1]
	}

	replaceDisk("--cluster-name", "other") // or it would not serve
	awaitDoctor(lost, 1, "another cluster, "+findCluster(kept))
	join := awaitDoctor(kept, 1, "another cluster, "+findCluster(lost)+`.*\n.*--join ([\d.:]+)`)
	replaceDisk("--join", join)
	run(kept, "remove", awaitDoctor(kept, 1, `run remove (\w+)`)).Want(t, 0)
	awaitDoctor(lost, 0, "nothing is wrong")
}
