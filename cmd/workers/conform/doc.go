// Package conform compares Ringfence with workerd, Cloudflare's runtime. It has only tests.
//
// Each directory of testdata/own and testdata/libraries is a Workers project with a file
// transcript.txt. Its lines that are not indented are commands, which one driver sends over HTTP
// and WebSocket. The indented lines are what workerd answered. Ringfence must answer the same.
//
//	go test ./cmd/workers/conform                      # our own projects; needs only Go
//	.ci/run workerd                                    # also the libraries, and workerd itself
//	go test ./cmd/workers/conform -conform.npm "$PWD/.cache/workers" -conform.record
//
// The last command writes workerd's answers anew; the one before it fills that directory.
//
// The commands are these. The parts of a request are separated by " | ".
//
//	METHOD PATH | Name: value | BODY   a request; a body or message in quotes is a Go string
//	poll PATH                          GET, until the status is 200
//	stream NAME PATH | Name: value     GET, and keep the body open
//	open NAME PATH | Name: value       open a WebSocket
//	send NAME TEXT, sendhex NAME HEX   send a message
//	recv NAME [COUNT]                  wait for messages, a close, or lines of a stream
//	await NAME REGEXP                  skip messages until one matches
//	close NAME CODE REASON             close a WebSocket
//	keep NAME REGEXP                   set ${NAME} to the first group in the last answer
//	mask REGEXP                        from now on, write * for the first group or the match
//	differs CASE | REASON              the line "CASE: …" of the next answer is not compared
//
// Not for applications.
package conform
