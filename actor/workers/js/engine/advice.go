package engine

import (
	"strings"

	lib "modernc.org/libquickjs"
)

// Programs are tested on V8, so an error at a lower limit of QuickJS says what helps. The engine's
// message stays in front, because code looks for it.

const limitAdvice = "; this is a limit of QuickJS, and --engine v8 allows more"

// lowerLimits are the beginnings of the engine's messages for limits that are higher on V8. It
// allows no more for strings, arrays, and the parameters and arguments that are written in the
// code.
var lowerLimits = [...]string{
	"stack overflow", // also for nesting in code, JSON and regular expressions
	"too many arguments in function call",
	"too many local variables",
	"too many closure variables",
	"stack underflow", // the compiler continues after too many closure variables, and fails again
	"too complicated destructuring expression",
	"BigInt is too large",
	"too many captures",
	"too many imbricated quantifiers",
	"too many ranges",
	"out of memory in regexp execution", // see patch_matcher.go
}

// thrownMessage has the flags with which the engine defines the message of its own error. An
// assignment and Object.defineProperty use others.
const thrownMessage = lib.MJS_PROP_WRITABLE | lib.MJS_PROP_CONFIGURABLE | lib.MJS_PROP_HAS_VALUE |
	lib.MJS_PROP_HAS_WRITABLE | lib.MJS_PROP_HAS_CONFIGURABLE | lib.MJS_PROP_HAS_ENUMERABLE

// addAdvice returns message with limitAdvice, if the engine has met one of lowerLimits.
func (vm *VM) addAdvice(message value) (advised value, ok bool) {
	if vm.served || vm.isConstructingError() { // a sandbox never runs on V8
		return advised, false
	}
	text := vm.text(message)
	for _, limit := range lowerLimits {
		if strings.HasPrefix(text, limit) {
			advised = vm.toJS(text + limitAdvice)
			return advised, advised.Ftag == lib.EJS_TAG_STRING
		}
	}
	return advised, false
}
