package wrangler

import "testing"

func TestServerNeedsNoPackage(t *testing.T) {
	enter(t, files{"src/old.cjs": `module.exports = require("http")`,
		"src/index.ts": `import { httpServerHandler } from "cloudflare:node"
		import { createServer } from "node:http"
		import old from "./old.cjs"
		const { fetch } = httpServerHandler(createServer())
		throw new Error("<" + [typeof fetch, old.STATUS_CODES[404]] + ">")`})
	p, u := build(t, Options{})
	same(t, len(p.Warnings), 0)
	_, err := tryLoad(t, rebundle(t, u, nil))
	says(t, err, "<function,Not Found>")
}
