package js_test

import (
	"runtime"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
	"github.com/ringfence/ringfence/actor/workers/program"
)

func BenchmarkSandbox(b *testing.B) {
	const code = `export default { fetch() { return new Response("hello") } }`
	rt := js.New(js.Config{})
	defer rt.Close()
	fetch := func(b *testing.B, p *program.Program) {
		if _, err := rt.Fetch(b.Context(), p, &js.Request{Method: "GET", URL: "http://site/"}); err != nil {
			b.Fatal(err)
		}
	}

	for _, engine := range []program.Engine{program.QuickJS, program.Sandbox} {
		p := jstest.NewProgram(code)
		p.Engine = engine
		fetch(b, p)
		b.Run(string(engine)+"/load", func(b *testing.B) {
			for b.Loop() {
				b.StopTimer()
				for _, ok := rt.CountReady(); !ok; _, ok = rt.CountReady() {
					time.Sleep(time.Millisecond)
				}
				fresh := *p
				b.StartTimer()
				fetch(b, &fresh)
			}
			b.ReportMetric(float64(rt.Memory().Bytes["isolates"])/float64(rt.Isolates().Open), "B/isolate")
		})
		b.Run(string(engine)+"/call", func(b *testing.B) {
			for b.Loop() {
				fetch(b, p)
			}
		})
	}
	runtime.KeepAlive(rt)
}
