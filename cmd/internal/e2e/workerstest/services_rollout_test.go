//go:build slow

package workerstest

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/deploy/plan"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// twoChats has a class of rooms in each Worker. The objects of front call a service of back. Those
// of back are reached through script_name, through RPC, and through the fetch of a service.
var twoChats = files{
	"room.js": `import { DurableObject } from "cloudflare:workers"
		export const defineRoom = version => class extends DurableObject {
			sql = this.ctx.storage.sql
			made = this.sql.exec("CREATE TABLE IF NOT EXISTS messages (text, version)")
			async say(text) {
				this.sql.exec("INSERT INTO messages VALUES (?, ?)", text, version)
				await this.env.BACK?.readVersion()
				return Response.json({ messages: [{ text }] })
			}
			all() {
				return Response.json([...this.sql.exec("SELECT * FROM messages ORDER BY rowid")])
			}
			fetch() {
				const pair = new WebSocketPair()
				this.ctx.acceptWebSocket(pair[1])
				return new Response(null, { status: 101, webSocket: pair[0] })
			}
			async webSocketMessage(socket, text) { socket.send(await (await this.say(text)).text()) }
		}`,
	"back/wrangler.json": `{"name": "back", "main": "index.js",
		"durable_objects": {"bindings": [{"name": "ROOMS", "class_name": "Room"}]},
		"migrations": [{"tag": "v1", "new_sqlite_classes": ["Room"]}]}`,
	"back/index.js": `import { WorkerEntrypoint } from "cloudflare:workers"
		import { defineRoom } from "../room.js"
		const version = "a"
		export class Room extends defineRoom(version) {}
		export default class extends WorkerEntrypoint {
			readVersion() { return version }
			say(room, text) { return this.env.ROOMS.getByName(room).say(text) }
			fetch(request) {
				return this.env.ROOMS.getByName(request.url.match(/Room\d+/)[0]).fetch(request)
			}
		}`,
	"front/wrangler.json": `{"name": "front", "main": "index.js",
		"services": [{"binding": "BACK", "service": "back"}],
		"durable_objects": {"bindings": [{"name": "Desk", "class_name": "Desk"},
			{"name": "Room", "class_name": "Room", "script_name": "back"}]},
		"migrations": [{"tag": "v1", "new_sqlite_classes": ["Desk"]}]}`,
	"front/index.js": `import { defineRoom } from "../room.js"
		const version = "a"
		export class Desk extends defineRoom(version) {}
		export default { async fetch(request, env) {
			const { pathname, searchParams } = new URL(request.url), text = searchParams.get("text")
			if (pathname === "/") return new Response(version + await env.BACK.readVersion())
			const [name, cls] = request.url.match(/(Room|Desk)\d+/), room = env[cls].getByName(name)
			if (request.method === "GET") return (cls === "Room" ? env.BACK : room).fetch(request)
			if (pathname === "/all") return room.all()
			return cls === "Room" && text.at(-1) % 2 ? env.BACK.say(name, text) : room.say(text)
		} }`,
}

// The node that dies owns the table of deployments.
func TestTwoWorkersGoThroughDeploymentsApart(t *testing.T) {
	slowtest.Step(t, "rollout")
	dir := t.TempDir()
	save(t, dir, twoChats)
	c := startCluster(t, dir, 3, true, "lan")
	c.does("deploy", "back", "--host", "none")
	c.does("deploy", "front")
	owner := c.owners()
	victim := owner(deploy.TableID)
	refuge := c.All[victim.Number%3]
	histories := map[string]string{} // for rises: a room's version in each of the deployments
	addRooms := func(class string, count int, early bool, history string) {
		for i := 0; count > 0; i++ {
			if room := fmt.Sprint(class, i); (plan.Bucket(class, room) < 10) == early {
				histories[room], count = history, count-1
			}
		}
	}
	addRooms("Room", 4, true, "abbbbaa")
	addRooms("Room", 8, false, "aaabbaa")
	addRooms("Desk", 4, true, "aabbbba")
	addRooms("Desk", 8, false, "aaaabba")
	rooms := slices.Sorted(maps.Keys(histories))
	load := startCrowd(t, rooms, c.All, refuge)
	// next runs a command. A request must then see these versions of front and back.
	next := func(versions string, args ...string) {
		load.begun.Add(1)
		d := c.does(append(args, "--json")...).deployed()
		if !slices.ContainsFunc(d.Without, func(name string) bool {
			return victim.Alive() || !strings.HasSuffix(name, victim.Listen)
		}) { // a node that was too slow may still run the deployment before
			load.ended.Store(load.begun.Load())
			_, body, err := fetch(refuge, "", "/")
			check(t, err)
			ran{t: t, args: args, out: body}.says("^" + versions + "$")
		}
		load.talks()
	}
	load.talks()
	replace(t, dir, "back/index.js", `"a"`, `"b"`)
	replace(t, dir, "front/index.js", `"a"`, `"b"`)
	next("a.", "deploy", immediate, "back", "--percent", "10")
	next("..", "deploy", immediate, "front", "--percent", "10")
	owned := map[string]bool{}
	for _, room := range rooms {
		owned[room] = owner(actor.ID{Class: room[:4], Key: room}) == victim
	}
	load.killed.Store(true)
	victim.Kill()
	next(".b", "deploy", immediate, "back")
	next("bb", "deploy", immediate, "front")
	next("ba", "rollback", "--name", "back")
	next("aa", "rollback", "--name", "front")
	load.stop()

	writes := load.checkFailures(victim, owned)
	for room, history := range histories {
		if rows := checkRoom(t, refuge, room, writes); !rises(rows, writes, history) {
			t.Errorf("%s has not followed the deployments of its Worker: %v", room, rows)
		}
	}
}
