// Package intl gives Intl the data of workerd's locales, of x/text and of the time zones. The
// formatting itself is in runtime/intl-*.js.
package intl

import "github.com/ringfence/ringfence/actor/workers/js/engine"

// Funcs are the functions that JavaScript calls. runtime/border.d.ts has their signatures.
var Funcs = map[string]engine.Func{
	"collate":             compare,
	"findCollation":       findCollation,
	"findZone":            findZone,
	"guessSubtags":        guessSubtags,
	"readLocale":          readLocale,
	"readZone":            readZone,
	"countCurrencyDigits": countCurrencyDigits,
	"selectPlural":        selectPlural,
}
