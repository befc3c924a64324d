package js_test

import (
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor/workers/jstest"
)

// The tests with browsers are in actor/workers/serve.
func TestSocketMistakes(t *testing.T) {
	w := jstest.New(t, `import { DurableObject } from "cloudflare:workers"
		const pair = (request) => new WebSocketRequestResponsePair(request, "")
		let shared
		export class Test extends DurableObject {
			share() { (shared = new WebSocketPair()[0]).accept() }
			run(code) {
				const { ctx } = this, [a, b] = new WebSocketPair()
				const ten = [..."0123456789"]
				return mistakes[code](ctx, a, b, ten)
			}
		}
		const mistakes = {
			client: () => new WebSocket("ftp://a.test/"),
			twice(ctx, a) { a.accept(); ctx.acceptWebSocket(a) },
			peer(ctx, a, b) { b.accept(); ctx.acceptWebSocket(a) },
			accept(ctx, a) { ctx.acceptWebSocket(a); a.accept() },
			many: (ctx, a, b, ten) => ctx.acceptWebSocket(a, [...ten, "0"]),
			long: (ctx, a) => ctx.acceptWebSocket(a, ["é".repeat(129)]),
			early: (ctx, a) => ctx.getTags(a),
			plain(ctx, a) { a.accept(); ctx.getTags(a) },
			pair: (ctx) => ctx.setWebSocketAutoResponse(pair("é".repeat(1025))),
			timeout: (ctx) => ctx.setHibernatableWebSocketEventTimeout(604800001),
			clone: (ctx, a) => a.serializeAttachment(() => {}),
			foreign: () => shared.send("x"),
			fine(ctx, a, b) { ctx.acceptWebSocket(a, [1, "", "1"]); return ctx.getTags(a) },
		}`)
	for name, want := range map[string]string{
		"client":  "The url scheme must be ws or wss.",
		"twice":   "if the WebSocket was already accepted via `accept()`",
		"peer":    "its pair has already been accepted or used in a Response.",
		"accept":  "Can't accept() WebSocket after enabling hibernation.",
		"many":    "a Hibernatable WebSocket cannot have more than 10 tags",
		"long":    "is longer than the max tag length (256 characters).",
		"early":   "you must call 'acceptWebSocket()' before",
		"plain":   "only hibernatable websockets can have tags.",
		"pair":    "Request cannot be larger than 2048 bytes. A request of size 2050 was provided.",
		"timeout": "Event timeout should not exceed 604800000 ms.",
		"clone":   "DataCloneError",
		"fine":    `["1",""]`,
	} {
		if got := w.Call("Test/a", "run", name); !strings.Contains(got, want) {
			t.Errorf("%s: %s", name, got)
		}
	}
	// Objects share a variable only if they share an isolate. One object with a new instance does.
	w.Call("Test/a", "share", nil)
	w.Move()
	got := w.Call("Test/a", "run", "foreign")
	if !strings.Contains(got, "different Durable Object") {
		t.Error(got)
	}
}
