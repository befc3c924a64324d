// Package transfer writes a message in a form that a relay can take: with lines of at most 998
// bytes (RFC 5321), 8-bit text only with 8BITMIME (RFC 6152), and UTF-8 in headers only with
// SMTPUTF8 (RFC 6531).
//
// It converts only the fields and parts that need it, because signatures depend on their bytes. It
// streams, so a conversion needs no copy of a large message.
package transfer
