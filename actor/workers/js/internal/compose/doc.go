// Package compose checks the email that Workers send, forward and reply, and writes its text. It
// has the rules and error codes of Cloudflare's Email Service, and Wrangler's error texts. It uses
// no clock and no network.
//
// It builds MIME from the standard library's encoders, and not with wneessen/go-mail. That library
// (0.8.2) folds only at spaces and never splits a file name, so a long word or name exceeds the line
// limit of RFC 5322. Raw and forwarded messages need our own header anyway: signatures depend on
// their bytes.
package compose
