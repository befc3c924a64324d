// Package kv has the class behind a Worker's KV bindings, and reads Wrangler's bulk files. One
// object is one namespace. actor/host/README.md describes its records.
//
// Not for applications.
package kv
