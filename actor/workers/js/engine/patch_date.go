package engine

import (
	"math"
	"regexp"

	"modernc.org/libc"
	lib "modernc.org/libquickjs"

	"github.com/ringfence/ringfence/actor/workers/js/internal/datetext"
)

// QuickJS refuses some texts that V8 reads as dates, and reads others as another day. This file
// replaces the code behind Date and Date.parse.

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

func parseDate(tls *libc.TLS, cx uintptr, this value, _ int32, argv uintptr) value {
	vm := vms.all[lib.XJS_GetContextOpaque(tls, cx)]
	arg := lib.XJS_ToString(tls, cx, *at[value](argv))
	if arg.Ftag == lib.EJS_TAG_EXCEPTION {
		return arg
	}
	defer vm.free(arg)

	text := vm.text(arg)
	time := datetext.Parse(text)
	if !math.IsNaN(time) {
		return number(time)
	}

	// The engine knows more ways to write the time of a valid day, such as 2:07pm and 14:07 CET.
	if clock := clockPattern.FindStringIndex(text); clock != nil {
		own := vm.toGo(callWith(tls, cx, vm.dates.parse.original, this, arg), 0).(float64)
		if math.Abs(own-datetext.Parse(text[:clock[0]])) < 2*dayInMilliseconds {
			time = own
		}
	}
	return number(time)
}

const dayInMilliseconds = 24 * 60 * 60 * 1000

var clockPattern = regexp.MustCompile(`[-Tt ,]+\d\d?:\d\d`)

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
