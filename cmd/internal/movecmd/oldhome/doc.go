// Package oldhome reads the data of a Worker that runs elsewhere, usually on Cloudflare, and pauses
// its alarms. The Worker serves both through dump.js, and Cloudflare's API lists its objects.
//
// Every request is small enough for Cloudflare's limits, and may be repeated. Each has a field op,
// which names an entry of operations in dump.js. The response has the header Ringfence-Dump with
// the version of this protocol.
package oldhome

import _ "embed"

// Script is dump.js.
//
//go:embed dump.js
var Script string

// The lines that a project needs beside Script. moving.md has them too.
const (
	ImportLine = `import { dumpObject, keepName, serveDump } from "./dump.js"`
	ClassLines = "dump(ask) { return dumpObject(this.ctx, ask) }\n" +
		"#keptName = keepName(this.ctx, this.env, this);"
	RouteLine = `if (new URL(request.url).pathname === "/dump") return serveDump(request, env)`
)
