package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/deploy/plan"
	cluster "github.com/ringfence/ringfence/transport/client"
)

// idleUpload returns a Worker with three classes and four stores.
func idleUpload(name string, version int) *deploy.Upload {
	classes := []string{"Cart", "Room", "Stock"}
	u := &deploy.Upload{Worker: name, Bindings: map[string]string{},
		Code:       fmt.Appendf(nil, "%s // %s, version %d\n", code, name, version),
		Migrations: []plan.Migration{{Tag: "v1", New: classes}},
		Exports:    program.Exports{Classes: classes, Handlers: []string{"fetch"}}}
	for _, class := range classes {
		u.Bindings[class] = class
		u.Code = fmt.Appendf(u.Code, "export class %s {}\n", class)
	}
	for _, kind := range []binding.Kind{binding.D1, binding.KV, binding.R2, binding.Queue} {
		u.External = append(u.External, binding.Binding{Kind: kind, Name: string(kind), Target: name})
	}
	return u
}

// addIdle deploys the Workers of -idle, each with a host and three secrets.
func (n *node) addIdle() error {
	ctx := context.Background()
	c, err := cluster.Dial(ctx, []string{n.addr}, nil)
	if err != nil {
		return err
	}
	defer c.Close()

	for i := range *idle {
		name := fmt.Sprint("shop-pr-", i)
		o := deploy.Options{By: "bench", Hosts: []string{name + ".test"},
			Secrets: map[string]string{"A": rand.Text(), "B": rand.Text(), "C": rand.Text()}}
		for version := range *versions {
			if _, err := deploy.Deploy(ctx, c, idleUpload(name, version), o); err != nil {
				return err
			}
		}
	}
	return nil
}

// compareIdle prints what the idle Workers of the second node cost.
func compareIdle(nodes [2]node, dir string) error {
	if err := nodes[1].addIdle(); err != nil {
		return err
	}
	if err := compare(nodes, "hello"); err != nil {
		return err
	}
	fmt.Printf("resident memory %d MiB and %d MiB\n", nodes[0].resident()>>20, nodes[1].resident()>>20)

	const rounds = 15
	var took [2][]time.Duration
	for i := range rounds {
		changed := fmt.Appendf(nil, "%s\nglobalThis.version = %d", code, i)
		if err := os.WriteFile(filepath.Join(dir, "w.js"), changed, 0o644); err != nil {
			return err
		}
		for _, side := range []int{i % 2, 1 - i%2} {
			began := time.Now()
			if err := nodes[side].deploy(dir); err != nil {
				return err
			}
			took[side] = append(took[side], time.Since(began))
		}
	}

	slices.Sort(took[0])
	slices.Sort(took[1])
	alone, beside := took[0][rounds/2], took[1][rounds/2]
	fmt.Printf("deployment %.2f (%d ms and %d ms)\n", beside.Seconds()/alone.Seconds(),
		alone.Milliseconds(), beside.Milliseconds())
	return nil
}

// resident returns the bytes of the node's process that are in memory.
func (n *node) resident() int {
	var size, pages int
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/statm", n.process.Pid)) // measure has read /proc
	_, _ = fmt.Sscan(string(text), &size, &pages)
	return pages * os.Getpagesize()
}
