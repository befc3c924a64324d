// Command rewind measures the recovery from a bad release. It fills SQL objects on three nodes,
// corrupts some with a canary, rolls it back, rewinds them, and undoes that. It checks all objects
// after each step, and probes the latency of unaffected ones during the rewind.
//
//	go run ./bench/rewind -objects 100000 ./ringfence
//
// With -kill, it kills a node and the command during the rewind, and repeats the command.
package main

import (
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"os"
	"slices"
	"strings"
	"sync"
	"time"
)

var (
	objects = flag.Int("objects", 10000, "number of objects")
	percent = flag.Int("percent", 5, "share of the canary")
	shards  = flag.Int("shards", 24, "of the cluster")
	port    = flag.Int("port", 17700, "the first of thirty ports on loopback")
	kill    = flag.Bool("kill", false, "kill a node and the command once objects are closed")
)

const config = `{"name": "shop", "main": "w.js", "compatibility_date": "2026-06-01",
	"durable_objects": {"bindings": [{"name": "CARTS", "class_name": "Cart"}]},
	"migrations": [{"tag": "v1", "new_sqlite_classes": ["Cart"]}]}`

// code serves /METHOD/FIRST/END with the key and the result of each of those objects. In the good
// version, visit writes nothing.
const code = `import { DurableObject } from "cloudflare:workers"
const IS_BAD = %t
export class Cart extends DurableObject {
  fill(n) {
    this.ctx.storage.sql.exec("CREATE TABLE IF NOT EXISTS cart (id INTEGER PRIMARY KEY, total)")
    this.ctx.storage.sql.exec("INSERT OR REPLACE INTO cart VALUES (1, ?)", n)
    return n
  }
  visit() {
    if (IS_BAD) this.ctx.storage.sql.exec("UPDATE cart SET total = -1")
    return this.read()
  }
  read() { return this.ctx.storage.sql.exec("SELECT total FROM cart").one().total }
}
export default { async fetch(request, env) {
  const [method, first, end] = new URL(request.url).pathname.split("/").slice(1)
  const calls = []
  for (let n = Number(first); n < Number(end); n++) {
    const id = env.CARTS.idFromName("cart-" + n)
    calls.push(env.CARTS.get(id)[method](n).then(total => ({ id: "cart-" + n, total })))
  }
  return Response.json(await Promise.all(calls))
} }`

func main() {
	flag.Parse()
	log.SetFlags(0)
	if flag.NArg() != 1 || *objects < 1 {
		log.Fatal("usage: rewind [FLAGS] BINARY")
	}
	if err := run(flag.Arg(0)); err != nil {
		log.Fatal(err)
	}
}

func run(binary string) error {
	dir, err := os.MkdirTemp("", "ringfence-rewind-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	c, err := startCluster(binary, dir)
	defer c.stop()
	if err != nil {
		return err
	}

	s := &scenario{cluster: c}
	for _, step := range []struct {
		name string
		run  func() error
	}{
		{"fill", s.fill}, {"canary", s.corrupt}, {"dry run", s.list}, {"rollback", s.rollBack},
		{"rewind", s.rewind}, {"check", func() error { return s.check(false) }},
		{"undo", s.undo}, {"check", func() error { return s.check(true) }},
	} {
		began := time.Now()
		if err := step.run(); err != nil {
			return fmt.Errorf("%s: %w", step.name, err)
		}
		fmt.Printf("%-9s %7.2f s\n", step.name, time.Since(began).Seconds())
	}
	return nil
}

// scenario is what the steps know.
type scenario struct {
	*cluster
	good, version, undoPoint string

	corrupted []cart // by number, after the canary
	keys      []string
}

func (s *scenario) fill() error {
	if _, err := s.deploy(false); err != nil {
		return err
	}
	if _, err := s.callAll("fill"); err != nil {
		return err
	}
	out, err := s.output("backup", "now")
	s.good = strings.TrimSpace(string(out))
	return err
}

func (s *scenario) corrupt() (err error) {
	if s.version, err = s.deploy(true, "--percent", fmt.Sprint(*percent)); err != nil {
		return err
	}
	s.corrupted, err = s.callAll("visit")
	for _, c := range s.corrupted {
		if c.Total < 0 {
			s.keys = append(s.keys, c.ID)
		}
	}
	slices.Sort(s.keys)
	fmt.Printf("the canary has corrupted %d of %d objects\n", len(s.keys), *objects)
	return err
}

func (s *scenario) rewindArgs(more ...string) []string {
	return append([]string{"rewind", "--class", "Cart", "--version", s.version, "--at", s.good},
		more...)
}

func (s *scenario) list() error {
	out, err := s.output(s.rewindArgs("--dry-run")...)
	listed := strings.Fields(strings.ReplaceAll(string(out), "Cart/", ""))
	if err == nil && (len(listed) == 0 || !slices.Equal(listed, s.keys)) {
		err = fmt.Errorf("it lists %d objects, which are not the %d corrupted ones", len(listed),
			len(s.keys))
	}
	return err
}

func (s *scenario) rollBack() error {
	_, err := s.output("rollback")
	return err
}

func (s *scenario) rewind() error {
	stop := make(chan struct{})
	var probing sync.WaitGroup
	probing.Go(func() { s.probe(stop) })
	defer probing.Wait()
	defer close(stop)

	args := s.rewindArgs("--yes", "--json")
	if *kill {
		if err := s.interrupt(args); err != nil {
			return err
		}
	}
	out, err := s.output(args...)
	if err != nil {
		return err
	}
	var r struct {
		Rewound  int
		Undo     string
		Repeated bool
	}
	if err := json.Unmarshal(out, &r); err != nil || r.Rewound != len(s.keys) {
		return fmt.Errorf("it prints %s", out)
	}
	if r.Repeated {
		fmt.Println("the repeated command has finished the first one's rewind")
	}
	s.undoPoint = r.Undo
	return nil
}

// interrupt starts the command, and kills it and a node once an object is closed.
func (s *scenario) interrupt(args []string) error {
	c := s.command(args...)
	if err := c.Start(); err != nil {
		return err
	}
	defer c.Wait()
	defer c.Process.Kill()

	n := slices.IndexFunc(s.corrupted, func(c cart) bool { return c.Total < 0 })
	for began := time.Now(); time.Since(began) < time.Minute; time.Sleep(5 * time.Millisecond) {
		if s.isClosed(s.corrupted[n].ID) {
			return s.nodes[2].Process.Kill()
		}
	}
	return fmt.Errorf("no object was seen closed")
}

// probe reads objects that the canary has not written, one at a time, and prints their latency.
func (s *scenario) probe(stop <-chan struct{}) {
	var times []time.Duration
	failed := 0
	for n := 0; ; n = (n + 1) % min(*objects, 200) {
		select {
		case <-time.After(5 * time.Millisecond):
		case <-stop:
			slices.Sort(times)
			if n := len(times); n > 0 {
				fmt.Printf("other objects: %d calls, %d failed, median %v, p99 %v, longest %v\n",
					n, failed, times[n/2], times[n*99/100], times[n-1])
			}
			return
		}
		if s.corrupted[n].Total >= 0 {
			began := time.Now()
			if _, err := s.call(0, "read", n, n+1); err != nil {
				failed++
			}
			times = append(times, time.Since(began).Round(10*time.Microsecond))
		}
	}
}

func (s *scenario) undo() error {
	_, err := s.output("rewind", "--class", "Cart", "--at", s.undoPoint, "--undo", "--yes")
	return err
}

func (s *scenario) check(isCorrupt bool) error {
	all, err := s.callAll("read")
	if err != nil {
		return err
	}
	for n, c := range all {
		want := n
		if isCorrupt {
			want = s.corrupted[n].Total
		}
		if c.Total != want {
			return fmt.Errorf("object %d has %d, want %d", n, c.Total, want)
		}
	}
	return nil
}
