// Package assets answers requests for the static files of a Worker, by the rules of Cloudflare.
// [WorkerFirst] and [Find] decide, and are pure. A [Cache] has the content of the files.
package assets
