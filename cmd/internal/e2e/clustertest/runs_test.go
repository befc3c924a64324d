package clustertest

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/flow"
	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/node/access"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/transport/client"
	"github.com/ringfence/ringfence/transport/secure"
)

var runCount = flag.Int("runs.count", 1100, "how many runs TestStuckRunsAreCounted… starts")

// bankEnv gives the tests' program the flow Trip. Its refunds fail until this directory exists.
const bankEnv = "RINGFENCE_TEST_BANK"

// tripClasses has a flow whose runs 0 to 39 need a refund, and whose runs 40 to 49 wait.
func tripClasses() []actor.Class {
	bank := os.Getenv(bankEnv)
	if bank == "" {
		return nil
	}
	refund := func(context.Context) error {
		file, err := os.CreateTemp(bank, "refund")
		if err != nil {
			return errors.New("the bank is shut")
		}
		return file.Close()
	}
	return []actor.Class{flow.Define("Trip", 1, func(f *flow.Flow, n int) error {
		if err := f.Do("pay", func(context.Context) error { return nil }); err != nil || n >= 50 {
			return err
		}
		if n >= 40 {
			return f.Wait("seat", time.Hour, new(int))
		}
		f.Undo(func() error { return f.Do("refund", refund, flow.Tries(1)) })
		return errors.New("sold out")
	})}
}

func TestStuckRunsAreCountedAfterARestartAndRepaired(t *testing.T) {
	slowtest.Only(t)
	bank := filepath.Join(t.TempDir(), "bank")
	t.Setenv(bankEnv, bank)
	nodes := cmdtest.StartNodes(t, 3, "--shards", "8", "--timing", "slow")
	run := func(line string) cmdtest.Outcome {
		return cmdtest.Run(t, append(strings.Fields(line), "--server", nodes[0].Listen)...)
	}
	want := func(line string, code int, texts ...string) {
		t.Helper()
		o := run(line)
		for _, text := range texts {
			if o.Code != code || !strings.Contains(o.Stdout+o.Stderr, text) {
				t.Errorf("%s: exit code %d, want %d and %q in\n%.1500s%s", line, o.Code, code, text,
					o.Stdout, o.Stderr)
			}
		}
	}
	await := func(filter string, n int) {
		t.Helper()
		cmdtest.Eventually(t, fmt.Sprint(n, " runs match ", filter), func() bool {
			var got ops.Runs
			run("runs Trip --json "+filter).Decode(t, &got)
			return len(got.Runs) == n
		})
	}
	startTrips(t, nodes[0].Listen)
	await("--state done", *runCount-50)
	await("--state stuck", 40)
	await("--step seat --version 1", 10)
	await("--version 2", 0)
	want("doctor", 1, "40 runs of Trip are stuck")
	for _, do := range []func(*cmdtest.Node, *testing.T){
		(*cmdtest.Node).Kill, (*cmdtest.Node).Start, (*cmdtest.Node).WaitServing} {
		for _, n := range nodes {
			do(n, t)
		}
	}
	want("runs Trip", 0, fmt.Sprint(*runCount, " runs"), "10 running, 40 stuck")
	const advice = "runs retry Trip --state stuck"
	cmdtest.Eventually(t, "doctor counts 40", func() bool { // a shard may be between two owners
		out := run("doctor").Stdout
		return strings.Contains(out, "40 runs of Trip are stuck") && strings.Contains(out, advice)
	})
	admin := nodes[1].Args[slices.Index(nodes[1].Args, "--http")+1]
	_, body := post(t, "http://"+admin+"/v1/admin/runs", `{"class":"Trip","state":"stuck"}`)
	if n := strings.Count(body, `"object"`); n != 40 {
		t.Errorf("the console gets %d runs: %.300s", n, body)
	}
	want("inspect Trip/7", 0, "stuck at refund", "pay  done", "refund  failed", "not in memory")
	want("runs cancel Trip/7 --yes", 1, "cannot cancel Trip/7", "runs retry", "runs resolve")
	want("runs cancel Trip --state stuck --yes", 0, "accepted by 0 of 40", "cannot cancel 40 runs")

	if err := os.Mkdir(bank, 0o700); err != nil {
		t.Fatal(err)
	}
	want(advice, 2, "--yes")
	want(advice+" --dry-run --yes", 0, "40 runs", "nothing was changed")
	want("runs retry Counter/a --yes", 1, "the node has Trip")
	want("runs retry Trip/none --yes", 1, "no such run")
	want("runs retry Trip/50 --yes", 1, "has ended")
	want("runs cancel Trip/40 --state stuck --yes", 1, "does not match")
	want("runs resolve Trip --yes", 1, "--step")
	want(advice+" --yes", 0, "40 of 40")
	await("--state failed", 40)
	if refunds, _ := os.ReadDir(bank); len(refunds) != 40 {
		t.Errorf("%d refunds, want 40", len(refunds))
	}
	if out := run("doctor").Stdout; strings.Contains(out, "Trip") {
		t.Errorf("after the repair: %s", out)
	}
	want(`runs resolve Trip --step seat --value "A" --yes`, 1, "0 of 10", "Trip/49: ")
	want("runs resolve Trip/40 --value 7 --yes", 0, "1 of 1")
	want("runs resolve Trip/41 --fail full --yes", 0, "1 of 1")
	await("--state done", *runCount-49)
	await("--state failed", 41)
	want("runs wake Trip --yes", 0, "8 of 8")
	want("runs cancel Trip --yes --json", 0, `"accepted": 8`)
	await("--state failed", 49)

	want("runs restart Trip", 2, "--yes")
	want("runs restart Trip --dry-run", 0, "41 runs (41 failed)", "left out 8 canceled runs")
	want("runs restart Trip/50 --yes", 1, "the run is done")
	want("runs restart Trip/41 --from sit --yes", 1, `choose "pay", "seat"`)
	want("runs restart Trip --step seat --from seat --yes --json", 0, `"accepted": 1,`)
	want("runs restart Trip/41 --yes", 1, "the run is running")
	want("runs restart Trip/42 --yes", 0, "1 of 1")
	want("runs restart Trip --state terminated --yes", 0, "7 of 7")
	await("--state running --step seat", 9)
	want("inspect Trip/41", 0, "running at seat, after 1 restart")
	for _, n := range []int{80, 120} { // each run fails again, and refunds again
		run("runs restart Trip --yes").Want(t, 0)
		await("--state failed", 40)
		if refunds, _ := os.ReadDir(bank); len(refunds) != n {
			t.Errorf("%d refunds, want %d", len(refunds), n)
		}
	}
}

func startTrips(t *testing.T, server string) {
	cl, err := shell.DialServers(t.Context(), []string{server}, client.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	var g errgroup.Group
	g.SetLimit(32)
	for n := range *runCount {
		g.Go(func() error {
			return cl.Object("Trip", fmt.Sprint(n)).Call(t.Context(), "Start", n, nil,
				actor.Idempotent("start"))
		})
	}
	if err := g.Wait(); err != nil {
		t.Fatal(err)
	}
}

func TestWhoMayListAndRepairRuns(t *testing.T) {
	slowtest.Only(t)
	t.Setenv(bankEnv, t.TempDir())
	certs := newCertificates(t, "shop")
	t.Setenv(shell.TLSEnv, certs.issue("node", "first"))
	server := "--server=" + cmdtest.StartNodes(t, 1, "--shards", "2")[0].Listen
	cmdtest.Run(t, "call", "Trip/a", "Start", "40", server).Want(t, 0)
	for _, role := range secure.Roles {
		tls := "--tls=" + certs.issue(role, "one")
		for line, right := range map[string]access.Right{"runs Trip": access.See,
			"runs wake Trip --yes": access.Change, "runs wake Trip/a --yes": access.Change,
			`call Trip/a Repair {"action":"restart"}`: access.Change,
			`call Trip/a Repair {"action":"wake"}`:    access.Change} {
			o := cmdtest.Run(t, append(strings.Fields(line), server, tls)...)
			if (o.Code == 0) != right.Allows(role) {
				t.Errorf("%s: %+v", role, o)
			}
		}
	}
}
