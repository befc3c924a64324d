// Package rewrite is the Go side of HTMLRewriter: it splits a stream of HTML into tokens, matches
// selectors, and writes the edits of handlers. It follows Cloudflare's rewriter, which builds no
// tree: an element is open until an end tag closes it or one of its ancestors.
//
// A rewriter has no goroutine and never waits. JavaScript gives it input, and asks what to do next.
// Bytes that no handler has edited are copied from the input, and never decoded.
package rewrite
