package cmd

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/node/slowtest"
)

func TestDoctorLeadsAServerWithAnEmptyDiskBackToItsCluster(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	certs := newCertificates(t, "shop")
	admin := certs.issue("admin", "ann")
	nodes := startNodes(t, 3, "--shards", "4", "--timing", "slow",
		"--tls", certs.issue("node", "all"))
	run := func(n *nodeProcess, args ...string) outcome {
		return runProgram(t, append(args, "--server", n.listen, "--tls", admin)...)
	}
	awaitDoctor := func(n *nodeProcess, code int, pattern string) (group string) {
		t.Helper()
		eventually(t, "doctor says "+pattern, func() bool {
			o := run(n, "doctor")
			match := regexp.MustCompile(pattern).FindStringSubmatch(o.stdout)
			if match != nil {
				group = match[len(match)-1]
			}
			return match != nil && o.code == code
		})
		return group
	}
	lost, kept := nodes[0], nodes[1]
	replaceDisk := func(flags ...string) {
		lost.kill(t)
		for _, flag := range []string{"--join", "--bootstrap-expect", "--data"} {
			if i := slices.Index(lost.args, flag); i >= 0 {
				lost.args = slices.Delete(lost.args, i, i+2)
			}
		}
		lost.args = slices.Concat(lost.args, flags, []string{"--data", t.TempDir()})
		lost.start(t)
		lost.waitServing(t)
	}
	findCluster := func(n *nodeProcess) string { return strings.Fields(run(n, "status").stdout)[1] }

	replaceDisk()
	awaitDoctor(lost, 1, "another cluster, "+findCluster(kept))
	join := awaitDoctor(kept, 1, "another cluster, "+findCluster(lost)+`.*\n.*--join ([\d.:]+)`)
	replaceDisk("--join", join)
	run(kept, "remove", awaitDoctor(kept, 1, `run remove (\w+)`)).want(t, 0)
	awaitDoctor(lost, 0, "nothing is wrong")
}
