package js_test

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

func TestAnOwnerThatIsCutOffCallsNoService(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	for name, tell := range map[string]string{
		"RPC":    `path => env.BACK.run(path)`,
		"fetch":  `path => env.BACK.fetch("http://b/?" + path)`,
		"socket": `path => ws.send(path)`,
	} {
		_ = onCluster(t, func(s site, c *nodetest.Cluster) error { // it reports by itself
			s.program.External = []binding.Binding{
				{Kind: binding.Service, Name: "BACK", Target: s.program.Worker, Export: "Back"}}
			s.program.Code = append(s.program.Code, `
				import { WorkerEntrypoint } from "cloudflare:workers"
				export class Back extends WorkerEntrypoint {
					async run(path) { await fetch("http://a.test/" + path); return new Response() }
					fetch({ url }) {
						if (url.includes("?")) return this.run(url.split("?")[1])
						const [webSocket, own] = new WebSocketPair()
						own.accept()
						own.onmessage = e => this.run(e.data)
						return new Response(null, { status: 101, webSocket })
					}
				}`...)
			o := s.origin()
			open := `const { webSocket: ws } =
				await env.BACK.fetch("http://b/", { headers: { upgrade: "websocket" } })
				ws.accept(); const tell = ` + tell + ";"
			s.want(feeds(open+`setInterval(() => tell("old"), 70)
				setTimeout(() => { ctx.storage.put("k", 1); tell("lost") }, 1100)`), "")
			time.Sleep(time.Second)
			old := c.Owner("Room", "a")
			c.Cut(old)
			defer c.Heal(old)
			time.Sleep(3 * time.Second)
			s.get(runs(feeds(""))) // the client learns that the owner is gone
			s.want(feeds(open+`await tell("new")`), "")
			time.Sleep(time.Second)
			seen, _ := o.state()
			if seen = slices.Compact(seen); !slices.Equal(seen, []string{"/old", "/new"}) {
				s.t.Errorf("%s: the service has heard %v", name, seen)
			}
			return nil
		})
	}
}

type vault struct{}

func (*vault) Open(context.Context) (string, error) { return "open", nil }

func TestAServiceHasTheRightsOfItsCaller(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p, source := jstest.NewProgram(backCode), new(jstest.Source)
		p.External = []binding.Binding{{Kind: binding.Service, Name: "BACK", Target: p.Worker}}
		p.Bindings["Vault"], p.Classes["Vault"] = "Vault", program.Class{Secret: []byte("Vault")}
		source.Program.Store(p)
		var c *nodetest.Cluster
		rt := js.New(js.Config{Source: source, Isolates: 1, Logger: slog.New(slog.DiscardHandler),
			Objects: func(id actor.ID) actor.Ref {
				return c.Node(0).Client().Object(id.Class, id.Key)
			}})
		t.Cleanup(rt.Close)
		c = nodetest.Start(t, 1, rt.Class(), actor.Define("Vault",
			func(context.Context, *actor.State) (*vault, error) { return new(vault), nil },
			actor.Internal("Open")))
		const use = `env.BACK.run('return env.Vault.getByName("a").Open().catch(e => e.message)')`
		visitor := actor.WithCaller(t.Context(), actor.Principal{Name: "ann"})
		for code, want := range map[string]string{
			use:                                 "no method",
			till + ".run(`return " + use + "`)": "open",
		} {
			resp, err := rt.Fetch(visitor, p,
				&js.Request{Method: "GET", URL: "http://b/?return new Response(await " + code + ")"})
			if err != nil {
				t.Fatal(err)
			}
			if !strings.Contains(string(resp.Body), want) {
				t.Errorf("%s: got %q, want %q", code, resp.Body, want)
			}
		}
	})
}
