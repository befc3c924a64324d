package js_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/ringfence/ringfence/actor/js/jstest"
	"github.com/ringfence/ringfence/actor/js/traffic"
)

func TestEventsCountForTheVersionThatRanThem(t *testing.T) {
	const code = `import { DurableObject } from "cloudflare:workers"
		export class Test extends DurableObject {
			fine() { return [500] }
			fail() { throw new Error("no") }
			abort() { this.ctx.abort("no") }
			async ask(status) { await this.env.Test.getByName("b").fetch("http://b/" + status) }
			fetch(request) { return new Response("", { status: +request.url.slice(-3) }) }
		}
		export class Broken { constructor() { throw new Error("no") } }`
	w := jstest.New(t, code)
	w.Call("Test/a", "fine", nil)
	w.Call("Test/a", "ask", 404)
	next := jstest.NewProgram(code)
	next.Version = "2"
	w.Source.Program.Store(next)
	w.Call("Test/a", "fail", nil)
	w.Call("Test/a", "ask", 503)
	w.Call("Test/a", "abort", nil)
	w.Call("Broken/a", "any", nil)

	var got []string
	for _, r := range traffic.Merge(w.Runtime.Traffic().Recent()) {
		got = append(got,
			fmt.Sprintf("%s %s: %d of %d", r.Kind, r.Version, r.Counts.Errors, r.Counts.Events))
	}
	want := []string{"call 1: 0 of 3", "call 2: 3 of 4", "constructor 1: 0 of 2",
		"constructor 2: 1 of 3"}
	if !slices.Equal(got, want) {
		t.Errorf("the errors are %q, want %q", got, want)
	}
}
