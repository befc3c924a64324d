// Package edge keeps visitors from choosing the request headers that Cloudflare's edge controls.
// Workers rely on them for rate limits, country checks and logins.
//
// Not for applications.
package edge
