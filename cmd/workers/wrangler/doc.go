// Package wrangler reads a Cloudflare Workers project as Wrangler does, and bundles it.
//
// [Read] reads the configuration. [Project.Build] makes the upload: one ES module, its source map,
// its inputs and the assets. [Rebundle] makes the module again from the inputs alone.
// It and [ReadForm] run in nodes, so they bundle in a child process.
//
// Not for applications.
package wrangler
