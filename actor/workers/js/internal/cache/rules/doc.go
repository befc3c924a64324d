// Package rules decides what the Cache API stores, for how long, and what it answers. It follows
// Cloudflare's manual, and RFC 9110 and 9111 where that is silent. It is pure.
package rules
