//go:build slow

package workerstest

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
)

// club is the move of testdata/club.js from workerd, and the bank that its alarms call.
type club struct {
	*move
	accepts atomic.Pointer[func(name string) bool]

	mu    sync.Mutex
	bills map[string]int // by member
}

func startClub(t *testing.T) *club {
	c := &club{bills: map[string]int{}}
	bank := httptest.NewServer(http.HandlerFunc(c.bill))
	t.Cleanup(bank.Close)
	code, err := os.ReadFile("testdata/club.js")
	check(t, err)

	c.move = startMove(t, func(t *testing.T, dir string) string {
		save(t, dir, files{"index.js": strings.Replace(string(code), "the bank's URL", bank.URL, 1)})
		return startOnWorkerd(t, dir)
	}, 1, func(o *local.Options) { o.Flags = append(o.Flags, "--fetch-allow", "127.0.0.1/32") })
	return c
}

// bill fails the test if a period is billed twice or skipped.
func (c *club) bill(w http.ResponseWriter, r *http.Request) {
	name := r.URL.Path[1:]
	if accepts := c.accepts.Load(); accepts != nil && !(*accepts)(name) {
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	if got := r.FormValue("period"); got != fmt.Sprint(c.bills[name]) || name == "undefined" {
		c.t.Errorf("%s is billed for period %s, want %d", name, got, c.bills[name])
	}
	c.bills[name]++
}

func (c *club) billCount(name string) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.bills[name]
}

func (c *club) awaitBills(name string, count int) {
	c.t.Helper()
	cmdtest.EventuallyWithin(c.t, time.Minute, name+" is billed",
		func() bool { return c.billCount(name) >= count })
}

// alarms runs `move pause` or `move resume`.
func (m *move) alarms(code int, verb string, args ...string) ran {
	m.t.Helper()
	offline := *m.cluster
	offline.flags = args
	return offline.run(code, "", "move", verb, m.url)
}

func (m *move) startCommand(args ...string) *cmdtest.Process {
	c := program(m.t, m.project, args...)
	c.Env = append(c.Env, m.env...)
	return cmdtest.Start(m.t, c, nil)
}

func TestDownloadLeavesObjectsTheirNames(t *testing.T) {
	needWorkerd(t)
	t.Parallel()
	c := startClub(t)
	for binding := range boundClasses {
		c.create(binding, "ann", "put", "v", "1")
		c.old.try("name", binding, "ann", "restart")
	}
	c.createUnnamed("idle", "1")

	c.download(0).says("Warning: about to wake 3 objects by ID", "names.txt")
	for binding := range boundClasses {
		c.old.answers("ann,ann", "name", binding, "ann", "names")
	}

	save(t, c.project, files{"names.txt": "idle\n \t\n", "ids.txt": "  \n"})
	if r := c.download(0, "--again").says("has 3 objects"); strings.Contains(r.errors, "Warning") {
		t.Errorf("all names are known, but it warns: %s", r.errors)
	}
	c.old.answers(",idle", "name", "BOX", "idle", "names")

	// An object in a jurisdiction gets its name, unless another one with data has that too.
	for _, name := range []string{"ann", "eve"} {
		c.old.do("id", "BOX", c.createUnnamed("eu:"+name, "2"), "put", "__ps_name", name)
	}
	save(t, c.project, files{"Box.names.txt": "eve"})
	c.download(0, "--again")
	c.upload(0).says("1 object with data and no name")
	c.check(0)
	c.does("deploy")
	c.new.answers("__ps_name", "name", "BOX", "eve", "keys")
	c.new.answers("v", "name", "BOX", "ann", "keys")
}

func TestPauseKeepsEveryAlarmForResume(t *testing.T) {
	needWorkerd(t)
	t.Parallel()
	c := startClub(t)
	release := make(chan struct{})
	var called sync.Map
	c.accepts.Store(new(func(name string) bool {
		called.Store(name, true)
		if strings.HasPrefix(name, "slow") {
			select {
			case <-release:
			case <-t.Context().Done():
			}
		}
		return !strings.Contains(name, "failing")
	}))

	for b := range boundClasses {
		for _, name := range []string{"slow" + b, "slowfailing" + b, "failing" + b} {
			c.create(b, name, "ring", "0")
			cmdtest.Eventually(t, name+" calls the bank", func() bool {
				_, ok := called.Load(name)
				return ok
			})
		}
		c.create(b, "restless", "put", "v", "1")
		c.create(b, "cleared"+b, "put", "v", "1")
	}
	c.download(0).says("8 alarms can still fire")

	pause := c.startCommand("move", "pause", c.url, "data")
	pause.AwaitLine(t, "running alarms")
	c.check(1).says("Box/slowBOX: its alarm still runs")
	c.create("BOX", "during", "ring", "3600000")
	close(release)
	<-pause.Ended
	if !pause.Cmd.ProcessState.Success() {
		t.Fatal(pause)
	}
	c.accepts.Store(nil)
	c.old.answers("true", "name", "BOX", "during", "isParked")

	due := map[string]string{}
	for b := range boundClasses {
		due[b] = c.old.do("name", b, "restless", "due")
		c.old.try("name", b, "restless", "restart")
		c.old.answers(due[b], "name", b, "restless", "due")
		c.old.answers("v", "name", b, "restless", "keys")
		c.old.answers("null", "name", b, "slow"+b, "due")

		c.old.do("name", b, "cleared"+b, "clear")
		c.old.try("name", b, "cleared"+b, "restart")
		c.old.do("name", b, "cleared"+b, "ring", "0")
		for _, name := range []string{"cleared" + b, "slowfailing" + b, "failing" + b} {
			cmdtest.Eventually(t, name+" is parked", func() bool {
				return c.old.do("name", b, name, "isParked") == "true" && c.billCount(name) == 0
			})
		}
	}

	c.create("BOX", "after", "ring", "3600000")
	c.download(1, "--again").says("Box/after: its alarm still runs", "1 item ")
	c.alarms(0, "pause", "data", "--new").says("of 1 object;")
	c.download(0, "--again")

	c.alarms(0, "resume", "--force").says("12 objects")
	c.alarms(0, "resume", "data")
	for b := range boundClasses {
		c.old.answers("false", "name", b, "restless", "isParked")
		for _, name := range []string{"slow", "cleared", "slowfailing", "failing"} {
			c.awaitBills(name+b, 1)
		}
	}
}

func TestPauseNamesWhatTheOldHomeLacks(t *testing.T) {
	t.Parallel()
	m := startMove(t, startOnDev, 1) // with the class line of 0.5.0
	m.fillEach()
	m.alarms(1, "pause").says("Box: its alarms cannot be paused", `this\.env, this\)`)
	m.alarms(0, "resume", "--force")

	m.intercept.Store(new(func(w http.ResponseWriter, r *http.Request) bool {
		isGreeting := r.ContentLength == int64(len(`{"op":"hello"}`))
		if isGreeting {
			w.Header().Set("Ringfence-Dump", "1")
			fmt.Fprint(w, "{}")
		}
		return isGreeting
	}))
	m.alarms(1, "pause").says("dump.js is outdated", "move init")
	m.download(1).says("dump.js is outdated", "move init")
}
