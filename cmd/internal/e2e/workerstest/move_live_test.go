//go:build slow

package workerstest

import (
	"flag"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
)

var moveObjects = flag.Int("move.objects", 100, "the objects of TestTimeWithoutService")

const clubMembers = 100

// pageCommands returns the arguments of the commands of moving.md, before and after it stops the
// visitors.
func (m *move) pageCommands() (before, after [][]string) {
	m.env = append(m.env, "RINGFENCE_SERVER="+m.Servers()[0])
	commands := &before
	for line := range strings.Lines(strings.Join(readBlocks(m.t, manual+"moving.md")["sh"], "")) {
		words := strings.Fields(strings.NewReplacer(`"$OLD"`, m.url, "&&", "").Replace(line))
		switch {
		case words[0] == "ringfence":
			*commands = append(*commands, words[1:])
		case strings.Contains(line, "secret put MOVING"):
			commands = &after
		default:
			m.t.Fatalf("cannot follow %q", line)
		}
	}
	return before, after
}

func (m *move) follow(code int, args ...string) ran {
	m.t.Helper()
	plain := *m.cluster
	plain.flags = nil
	return plain.run(code, "", args...)
}

// interrupt kills a command of `move` in the middle of its work.
func (m *move) interrupt(args []string) {
	if args[0] != "move" || args[1] == "init" {
		return
	}

	// The first request after the greeting takes effect, but none gets an answer.
	target, err := url.Parse(m.old.url)
	check(m.t, err)
	var requests atomic.Int64
	var hasBegun atomic.Bool
	killed := make(chan struct{})
	defer close(killed)
	m.intercept.Store(new(func(_ http.ResponseWriter, r *http.Request) bool {
		switch requests.Add(1) {
		case 1:
			return false
		case 2:
			httputil.NewSingleHostReverseProxy(target).ServeHTTP(httptest.NewRecorder(), r)
			hasBegun.Store(true)
		}
		<-killed
		return true
	}))
	defer m.intercept.Store(nil)

	p := m.startCommand(args...)
	cmdtest.EventuallyWithin(m.t, time.Minute, "the command has begun", func() bool {
		select {
		case <-p.Ended: // it had little to do
			return true
		default:
		}

		// The commands that use only the cluster show their progress in the directory.
		size, isLocal := map[string]int64{"upload": 300 << 10, "finish": 1}[args[1]]
		log, err := os.Stat(filepath.Join(m.project, "data/move.db-wal"))
		return hasBegun.Load() || isLocal && err == nil && log.Size() >= size
	})
	_ = p.Cmd.Process.Kill()
	<-p.Ended
	m.t.Logf("%s: %v", args, p.Cmd.ProcessState)
}

// member is an object of a club, with or without SQLite.
type member struct {
	binding, name string
	visits        int
}

func (m *member) visit(h home) {
	m.visits++
	want := fmt.Sprintf("%s, visit %d, photo of %[1]s", m.name, m.visits)
	h.answers(want, "name", m.binding, m.name, "visit")
}

func (c *club) enroll() (members []*member) {
	for i := range clubMembers {
		m := &member{binding: []string{"BOX", "TIN"}[i%2], name: fmt.Sprint("member", i)}
		c.create(m.binding, m.name, "join", fmt.Sprint(i*40))
		members = append(members, m)
	}
	return members
}

// sendVisitors keeps the old home in use until stop is called.
func (c *club) sendVisitors(members []*member) (stop func()) {
	var isStopped atomic.Bool
	var visitors sync.WaitGroup
	visitors.Go(func() {
		pace := time.Tick(100 * time.Millisecond)
		for i := 0; !isStopped.Load(); i++ {
			members[i%len(members)].visit(c.old)
			<-pace
		}
	})

	stop = func() {
		isStopped.Store(true)
		visitors.Wait()
	}
	c.t.Cleanup(stop)
	return stop
}

// expectService fails unless a home serves all members, and bills each twice more.
func (c *club) expectService(h home, members []*member) {
	counts := map[string]int{}
	for _, m := range members {
		counts[m.name] = c.billCount(m.name)
	}
	for _, m := range members {
		m.visit(h)
	}
	for name, count := range counts {
		c.awaitBills(name, count+2)
	}
}

// copyPhotos gives the files under old IDs their new keys, through a Worker that shares the bucket.
func (c *club) copyPhotos() {
	save(c.t, c.project, files{"copier.json": `{"name": "copier", "main": "copier.js",
		"compatibility_date": "2026-06-01",
		"r2_buckets": [{"binding": "FILES", "bucket_name": "files"}]}`,
		"copier.js": fmt.Sprintf(`export default { async fetch(request, { FILES }) {
			await Promise.all(%q.trim().split("\n").slice(1).map(async (line) => {
				const [, , from, to] = line.split(",")
				await FILES.put("photos/" + to, await (await FILES.get("photos/" + from)).text())
			}))
			return new Response("copied")
		} }`, c.read("data/id-pairs.csv"))})
	c.does("deploy", "--config", "copier.json", "--host", "copier.test")
	c.answers("copier.test", "/", "copied")
}

func TestLiveMoveBillsEachPeriodOnce(t *testing.T) {
	needWorkerd(t)
	t.Parallel()
	for _, story := range []string{"switched", "killed", "abandoned"} {
		t.Run(story, func(t *testing.T) {
			c := startClub(t)
			run := func(commands ...[]string) {
				for _, args := range commands {
					if story != "switched" {
						c.interrupt(args)
					}
					c.follow(0, args...)
				}
			}
			before, after := c.pageCommands()
			at := slices.IndexFunc(after, func(a []string) bool { return slices.Contains(a, "check") })

			members := c.enroll()
			stop := c.sendVisitors(members)
			run(before...)
			stop()
			for _, m := range members[:10] { // a new secret restarts objects
				c.old.try("name", m.binding, m.name, "restart")
			}
			run(after[:at]...)

			if story == "abandoned" {
				run([]string{"move", "resume", c.url, "data"})
				c.expectService(c.old, members)
				return
			}

			c.follow(1, after[at]...).says("FILES", "--accept-old-ids")
			run(append(after[at], "--accept-old-ids"))
			c.copyPhotos()
			run(after[at+1:]...)
			c.expectService(c.new, members)
		})
	}
}

// TestTimeWithoutService gives figures of bench/README.md.
func TestTimeWithoutService(t *testing.T) {
	needWorkerd(t)
	m := startMove(t, func(t *testing.T, dir string) string {
		code, err := os.ReadFile(filepath.Join(dir, "index.js"))
		check(t, err)
		save(t, dir, files{"index.js": strings.Replace(string(code), "keepName(ctx, env)",
			"keepName(ctx, env, this)", 1)})
		return startOnWorkerd(t, dir)
	}, 1)
	for i := 0; i < *moveObjects; i += 100 {
		m.api.add("Box", strings.Fields(m.old.do("manyObjects", fmt.Sprint(i), "100"))...)
	}
	run := func(commands [][]string) {
		for _, args := range commands {
			began := time.Now()
			m.follow(0, args...)
			t.Logf("%s: %.1f s", args, time.Since(began).Seconds())
		}
	}

	before, after := m.pageCommands()
	run(before)
	for i := 0; i < *moveObjects; i += 100 {
		m.old.do("name", "BOX", fmt.Sprint("box ", i), "put", "n", "changed")
	}

	var requests atomic.Int64
	m.intercept.Store(new(func(http.ResponseWriter, *http.Request) bool {
		requests.Add(1)
		return false
	}))
	began := time.Now()
	run(after)
	m.new.answers("changed", "name", "BOX", "box 0", "get", "n")
	t.Logf("%d objects: %.1f s without service", *moveObjects, time.Since(began).Seconds())
	if n := int(requests.Load()); n > 30+*moveObjects/4 {
		t.Errorf("visitors have waited for %d requests to the old home", n)
	}
}
