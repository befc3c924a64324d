package engine

import (
	"math"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"modernc.org/libc"
	lib "modernc.org/libquickjs"
)

// V8 reads some texts as dates that QuickJS refuses or misreads, so those get a second try in
// another spelling. This file replaces the code behind Date and Date.parse.

// dates are the functions that read texts as dates.
type dates struct{ construct, parse builtin }

// installDateParser must run before any code, which could replace the global Date.
func (vm *VM) installDateParser() {
	global := lib.XJS_GetGlobalObject(vm.tls, vm.cx)
	defer vm.free(global)
	constructor := vm.property(global, "Date")
	vm.dates = dates{newBuiltin(constructor), newBuiltin(vm.property(constructor, "parse"))}
	vm.dates.construct.redirect(newDate)
	vm.dates.parse.redirect(parseDate)
}

func newDate(tls *libc.TLS, cx uintptr, target value, argc int32, argv uintptr) value {
	construct := vms.all[lib.XJS_GetContextOpaque(tls, cx)].dates.construct.original
	if argc != 1 || !isString(*at[value](argv)) {
		return construct(tls, cx, target, argc, argv)
	}

	time := parseDate(tls, cx, undefined, 1, argv)
	if time.Ftag == lib.EJS_TAG_EXCEPTION {
		return time
	}
	return callWith(tls, cx, construct, target, time)
}

func parseDate(tls *libc.TLS, cx uintptr, this value, argc int32, argv uintptr) value {
	vm := vms.all[lib.XJS_GetContextOpaque(tls, cx)]
	parse, arg := vm.dates.parse.original, *at[value](argv)
	time := parse(tls, cx, this, argc, argv)
	if !isString(arg) || !isNaN(time) && isPrintableASCII(arg) {
		return time
	}

	length := vm.property(arg, "length")
	if int32(length.Fu.Fuint641) > maxDateLength {
		return time
	}
	respelled := vm.toJS(respellDate(vm.text(arg)))
	if respelled.Ftag == lib.EJS_TAG_EXCEPTION {
		return respelled
	}
	defer vm.free(respelled)

	if second := callWith(tls, cx, parse, this, respelled); !isNaN(second) {
		return second
	}
	return time
}

// isPrintableASCII reports whether a text certainly has no space other than the plain one. The
// engine skips such a space together with the number that follows, and so returns a wrong date.
func isPrintableASCII(text value) bool {
	if text.Ftag != lib.EJS_TAG_STRING {
		return false
	}
	_, _, shift := layoutOf(address(text))
	return shift == 0 &&
		!slices.ContainsFunc(charsOf(address(text)), func(c byte) bool { return c < ' ' || c > '~' })
}

func callWith(tls *libc.TLS, cx uintptr, f cFunction, this, arg value) value {
	size := int(sizeOf[value]())
	argv := tls.Alloc(size)
	defer tls.Free(size)
	*at[value](argv) = arg
	return f(tls, cx, this, 1, argv)
}

func isString(v value) bool {
	return v.Ftag == lib.EJS_TAG_STRING || v.Ftag == lib.EJS_TAG_STRING_ROPE
}

func isNaN(v value) bool {
	return v.Ftag == lib.EJS_TAG_FLOAT64 && math.IsNaN(math.Float64frombits(v.Fu.Fuint641))
}

// maxDateLength is how much of a text the engine reads. Longer ones are not worth copying.
const maxDateLength = 127

// fraction matches seconds with a fraction after a point or a colon.
var fraction = regexp.MustCompile(`(\d:\d\d:\d\d)[.:](\d{3})\d*`)

// respellDate returns a text with plain spaces, a capital T and Z, and milliseconds after a point.
func respellDate(text string) string {
	text = strings.Map(func(r rune) rune {
		switch {
		case unicode.IsSpace(r) || r == '\ufeff':
			return ' '
		case r == 't' || r == 'z':
			return unicode.ToUpper(r)
		}
		return r
	}, text)
	return fraction.ReplaceAllString(text, "$1.$2")
}
