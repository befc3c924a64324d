package web

import _ "embed"

//go:embed ringfence.js
var ringfenceJS []byte

//go:embed ringfence.d.ts
var ringfenceTypes []byte

// scriptFiles are the JavaScript module and its type declarations, by their paths.
var scriptFiles = map[string]*file{
	"/v1/ringfence.js":   newFile("text/javascript; charset=utf-8", ringfenceJS),
	"/v1/ringfence.d.ts": newFile("text/plain; charset=utf-8", ringfenceTypes),
}
