package wrangler

import (
	"testing"

	"github.com/ringfence/ringfence/node/deploy"
)

// These sources have the form that 0.4.0 stored: their modules of Node come from shims and
// packages, which the runtime completes.
func TestEditKeepsTheShimsOfStoredSources(t *testing.T) {
	type imports = map[string]string
	input := func(code string, to imports) deploy.Input {
		return deploy.Input{Loader: "js", Content: []byte(code), Imports: to}
	}
	const (
		buffer  = "ringfence:global/node:buffer"
		stream  = "ringfence:package/node:stream"
		http    = "ringfence:stand-in/node:http"
		streams = "node_modules/readable-stream/index.js"
	)
	entry := input("", imports{"node:stream": stream, "node:http": http})
	entry.Own = true

	u := &deploy.Upload{Sources: &deploy.Sources{Entry: "src/index.js",
		Options: []byte(`{"prelude":"` + buffer + `","new_modules":true}`),
		Inputs: map[string]deploy.Input{
			"src/index.js": entry,
			buffer:         input(`globalThis.Buffer = { from: () => "stored" }`, nil),
			stream: input(`import streams from "readable-stream"
				import { completeStream } from "node:internal/stream"
				export const { Readable } = completeStream(streams.Stream)`,
				imports{"readable-stream": streams}),
			streams: input(`class S { pipe() { return "piped" } }
				exports.Stream = { Readable: S, Writable: S, Duplex: S, Transform: S }`, nil),
			http: input(`import * as overrides from "node:internal/overrides"
				export default overrides.completeHTTP({ Agent: "agent" }, undefined)`, nil),
		}}}

	_, err := tryLoad(t, rebundle(t, u, map[string][]byte{"src/index.js": []byte(`
		import { Readable } from "node:stream"; import http from "node:http"; import os from "node:os"
		throw new Error("<" + [Buffer.from(), new Readable().pipe(), http.Agent,
			typeof http.createServer, os.EOL.length] + ">")`)}))
	says(t, err, "<stored,piped,agent,function,1>")
}

func TestSourcesTellThePreviousReleaseThatTheRuntimeHasAllModules(t *testing.T) {
	enter(t, files{"src/index.ts": "export default {}"})
	_, u := build(t, Options{})
	says(t, string(u.Sources.Options), `"all_modules":true`)
}
