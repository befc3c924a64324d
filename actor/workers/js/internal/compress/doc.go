// Package compress has the Go functions behind the compression streams and node:zlib.
//
// A call takes and decodes only a small piece. So the engine can check the time limit between
// calls, and data that expands greatly takes memory only as fast as JavaScript asks for it.
package compress
