// Package webapi has the Go side of the Web APIs that need no I/O: text, URLs and forms.
//
// A function returns no error for input that the standards reject. Its caller in JavaScript throws.
package webapi

import "github.com/ringfence/ringfence/actor/workers/js/engine"

// Funcs are the functions that JavaScript calls. runtime/border.d.ts has their signatures.
var Funcs = map[string]engine.Func{
	"decodeText":    decodeText,
	"openCharacter": openCharacter,
	"parseURL":      parseURL,
	"changeURL":     changeURL,
	"parseQuery":    parseQuery,
	"formatQuery":   formatQuery,
	"parseForm":     parseForm,
	"encodeForm":    encodeForm,
}
