package bundling

import (
	"encoding/base64"
	"slices"
	"strings"
)

// NodeModules are the modules of Node that can be named without "node:".
var NodeModules = strings.Fields(`_http_agent _http_client _http_common _http_incoming
	_http_outgoing _http_server _stream_duplex _stream_passthrough _stream_readable
	_stream_transform _stream_wrap _stream_writable _tls_common _tls_wrap
	assert assert/strict async_hooks buffer child_process cluster
	console constants crypto dgram diagnostics_channel dns dns/promises domain events fs fs/promises
	http http2 https inspector inspector/promises module net os path path/posix path/win32
	perf_hooks process punycode querystring readline readline/promises repl stream stream/consumers
	stream/promises stream/web string_decoder sys timers timers/promises tls trace_events tty url
	util util/types v8 vm wasi worker_threads zlib`)

// PlatformModule returns the full name of a module of Node or Cloudflare, or "" for any other.
func PlatformModule(path string) string {
	switch {
	case strings.HasPrefix(path, "node:") || strings.HasPrefix(path, "cloudflare:"):
		return path
	case slices.Contains(NodeModules, path):
		return "node:" + path
	}
	return ""
}

// GlobalBuffer is a module that defines the global Buffer. It costs time in each isolate, so only
// code that has that word gets it.
const GlobalBuffer = `import { Buffer } from "node:buffer"
globalThis.Buffer = Buffer`

// DataModule returns a module that exports an ArrayBuffer. The bundler's own loader exports a
// Uint8Array.
func DataModule(data []byte) string {
	return `const text = atob("` + base64.StdEncoding.EncodeToString(data) +
		`"), bytes = new Uint8Array(text.length)
for (let i = 0; i < text.length; i++) bytes[i] = text.charCodeAt(i)
export default bytes.buffer`
}
