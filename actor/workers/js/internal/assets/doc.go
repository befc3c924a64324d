// Package assets answers requests for the static files of a Worker, by the rules of Cloudflare.
// [WorkerFirst] and [Find] decide, and are pure. [Rules] add _redirects and _headers to them.
// A [Cache] has the content of the files.
package assets
