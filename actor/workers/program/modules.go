package program

import "strings"

// Builtin are the modules that the runtime has, and so a bundle leaves out.
var Builtin = strings.Fields(`cloudflare:durable-objects cloudflare:email cloudflare:node
	cloudflare:pipelines cloudflare:sockets cloudflare:workers cloudflare:workflows node:_http_agent
	node:_http_client node:_http_common node:_http_incoming node:_http_outgoing node:_http_server
	node:_stream_duplex node:_stream_passthrough node:_stream_readable node:_stream_transform
	node:_stream_wrap node:_stream_writable node:_tls_common node:_tls_wrap node:assert
	node:assert/strict node:async_hooks node:buffer node:child_process node:cluster node:console
	node:constants node:crypto node:dgram node:diagnostics_channel node:dns node:dns/promises
	node:domain node:events node:fs node:fs/promises node:http node:http2 node:https node:inspector
	node:inspector/promises node:internal/overrides node:internal/require node:internal/stream
	node:module node:net node:os node:path node:path/posix node:path/win32 node:perf_hooks
	node:process node:punycode node:querystring node:readline node:readline/promises node:repl
	node:sea node:sqlite node:stream node:stream/consumers node:stream/promises node:stream/web
	node:string_decoder node:sys node:test node:test/reporters node:timers node:timers/promises
	node:tls node:trace_events node:tty node:url node:util node:util/types node:v8 node:vm node:wasi
	node:worker_threads node:zlib`)
