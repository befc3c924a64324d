// Package compose checks the email that Workers send, forward and reply, and writes its text. It
// has the rules and error codes of Cloudflare's Email Service, and Wrangler's error texts. It uses
// no clock and no network.
package compose
