//go:build slow

package workerstest

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/examples/browser"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/freeport"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/transport/client"
)

// chatByHTTP lets guests without a socket write and read.
const chatByHTTP = `import chat, { Room as Chat } from "./worker.js"
export class Room extends Chat {
  say(text) { this.webSocketMessage({ deserializeAttachment: () => "http" }, text) }
  all() { return this.ctx.storage.sql.exec("SELECT * FROM messages ORDER BY id").toArray() }
}
export default {
  async fetch(request, env) {
    const { pathname, searchParams: query } = new URL(request.url)
    if (request.method !== "POST") return chat.fetch(request, env)
    const room = env.ROOMS.getByName(query.get("room"))
    return Response.json(await room[pathname.slice(1)](query.get("text")) ?? null)
  },
}`

func replace(t *testing.T, dir, name, old, with string) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(dir, name))
	check(t, err)
	if !strings.Contains(string(text), old) {
		t.Fatalf("%s lacks %q", name, old)
	}
	save(t, dir, files{name: strings.Replace(string(text), old, with, 1)})
}

// owners returns a function that tells which node owns an object now.
func (c *cluster) owners() func(actor.ID) *local.Node {
	cl, err := client.Dial(c.t.Context(), c.Servers(), &client.Options{TLS: c.TLS})
	check(c.t, err)
	c.t.Cleanup(func() { cl.Close() })
	return func(id actor.ID) *local.Node {
		w, err := ops.At(cl, c.Servers()...).Where(c.t.Context(), id)
		check(c.t, err)
		return c.All[slices.Index(c.Servers(), w.Owner.Addr)]
	}
}

// The node that dies owns the table of deployments, and the room of the browser.
func TestChatThroughDeploymentsInBrowser(t *testing.T) {
	slowtest.Step(t, "rollout")
	ann := browser.Start(t)
	dir := chat(t)
	save(t, dir, files{"src/http.js": chatByHTTP})
	replace(t, dir, "wrangler.jsonc", "src/worker.js", "src/http.js")
	replace(t, dir, "src/worker.js", "text TEXT", "text TEXT, version TEXT")
	replace(t, dir, "src/worker.js", "text) VALUES (?, ?)", "text, version) VALUES (?, ?, 'a')")
	c := startCluster(t, dir, 3, true, "lan")
	timed := func(what string, args ...string) deployed {
		began := time.Now()
		d := c.does(append(args, "--json")...).deployed()
		t.Logf("%s took %v", what, time.Since(began).Round(time.Millisecond))
		return d
	}
	timed("the first deployment", "deploy")

	owner := c.owners()
	victim := owner(deploy.TableID)
	refuge := c.All[victim.Number%3]
	var rooms []string
	for i := range 24 {
		rooms = append(rooms, fmt.Sprint("room", i))
	}
	lobby := "lobby"
	for i := 0; owner(actor.ID{Class: "Room", Key: lobby}) != victim && i < 1000; i++ {
		lobby = fmt.Sprint("lobby", i)
	}
	join(ann, "http://"+refuge.Web+"/#"+lobby, "ann")
	// Her socket must outlive it all: until the restart, the page cannot open another.
	ann.Until(`(window.Real = WebSocket, WebSocket = { OPEN: 1 }, true)`)
	var lines []string
	annSays := func(text, shown string) {
		say(ann, text)
		lines = append(lines, "ann "+shown)
		sees(ann, lines...)
	}
	load := startCrowd(t, rooms, c.All, refuge)
	next := func(what string, args ...string) {
		load.begun.Add(1)
		d := timed(what, args...)
		if !slices.ContainsFunc(d.Without, func(name string) bool {
			return victim.Alive() || !strings.HasSuffix(name, victim.Listen)
		}) { // a node that was too slow may still run the deployment before
			load.ended.Store(load.begun.Load())
		}
		load.talks()
	}
	load.talks()
	annSays("one", "one")

	replace(t, dir, "src/worker.js", "'a')", "'b')")
	replace(t, dir, "src/worker.js", "text.slice(", `text.replace("!", " (new)").slice(`)
	next("10 % with all nodes alive", "deploy", immediate, "--percent", "10")
	annSays("two", "two")

	owned := map[string]bool{}
	for _, room := range rooms {
		owned[room] = owner(actor.ID{Class: "Room", Key: room}) == victim
	}
	load.killed.Store(true)
	victim.Kill()
	next("100 % right after the kill", "deploy", immediate)
	annSays("three!", "three (new)")
	next("the rollback with a dead node", "rollback")
	annSays("four!", "four!")
	load.stop()

	writes := load.checkFailures(victim, owned)
	early, stored := 0, map[string][]row{}
	for _, room := range rooms {
		stored[room] = checkRoom(t, refuge, room, writes)
		switch {
		case rises(stored[room], writes, "aaba"):
		case rises(stored[room], writes, "abba"):
			early++
		default:
			t.Errorf("%s has run an older deployment after a newer one: %v", room, stored[room])
		}
	}
	t.Logf("%d of %d rooms had the new version at 10 %%", early, len(rooms))
	if early == 0 || early > len(rooms)/2 {
		t.Error("want some rooms, and not most")
	}

	// The victim comes back with the table of 10 %, and the fourth node with none.
	ann.Until(`(WebSocket = Real, true)`)
	check(t, c.Kill())
	ann.Until(`!document.querySelector("#status").textContent.startsWith("Here")`)
	fourth, err := c.Add()
	check(t, err)
	fourth.Web, err = freeport.Addr()
	check(t, err)
	for _, n := range c.All {
		check(t, c.Start(n))
	}
	c.serving()
	ann.Until(`document.querySelector("#status").textContent.startsWith("Here")`)
	annSays("five!", "five!")
	for i, room := range rooms {
		if !slices.Equal(checkRoom(t, c.All[i%4], room, writes), stored[room]) {
			t.Errorf("%s has changed in the restart", room)
		}
	}
	ben := ann.New()
	join(ben, "http://"+fourth.Web+"/#"+lobby, "ben")
	sees(ben, lines...)
	timed("a deployment to four nodes without load", "deploy")
	annSays("six!", "six (new)")
	sees(ben, lines...)
}
