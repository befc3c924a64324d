package engine

import (
	"modernc.org/libc"
	lib "modernc.org/libquickjs"
)

// lastMatch is behind RegExp.$1 and the other legacy properties. Few matches are ever asked for, so
// it keeps only what is needed to repeat one. Like V8, it retains the subject until the next match.
type lastMatch struct {
	match
	isFirst bool   // of a global replacement, whose last match counts
	spans   []span // empty until a property is read
	input   value  // the subject, unless the code has assigned another text
}

// legacyProperties are in V8's order. The engine passes the index to the accessors.
var legacyProperties = [...]string{"input", "$_", "lastMatch", "$&", "lastParen", "$+",
	"leftContext", "$`", "rightContext", "$'", "$1", "$2", "$3", "$4", "$5", "$6", "$7", "$8", "$9"}

func (vm *VM) installLastMatch() {
	tls, cx := vm.tls, vm.cx
	vm.regexps.last = &lastMatch{input: vm.toJS("")}
	vm.watchMatches()
	for i, name := range legacyProperties {
		vm.withText(name, func(p uintptr) {
			accessor := func(f any, length int32) value {
				return lib.XJS_NewCFunction2(tls, cx, pointer(f), p, length,
					lib.EJS_CFUNC_generic_magic, int32(i))
			}
			key := lib.XJS_NewAtom(tls, cx, p)
			defer lib.XJS_FreeAtom(tls, cx, key)
			lib.XJS_DefinePropertyGetSet(tls, cx, at[lib.TJSContext](cx).Fregexp_ctor, key,
				accessor(getLegacy, 0), accessor(setLegacy, 1), lib.MJS_PROP_CONFIGURABLE)
		})
	}
}

// keepsMatch reports whether a match of the running function becomes the last match. One of the
// runtime must not: Headers and URL are native in workerd, so programs call them between a match
// and RegExp.$1. It could also show text that the program was never given.
func (vm *VM) keepsMatch() bool {
	if vm.regexps.last == nil {
		return false
	}

	rt := at[lib.TJSRuntime](vm.rt)
	for p := rt.Fcurrent_stack_frame; p != 0; p = at[lib.TJSStackFrame](p).Fprev_frame {
		code := dataOf(at[lib.TJSStackFrame](p).Fcur_func, lib.EJS_CLASS_BYTECODE_FUNCTION,
			lib.EJS_CLASS_ASYNC_FUNCTION, lib.EJS_CLASS_GENERATOR_FUNCTION,
			lib.EJS_CLASS_ASYNC_GENERATOR_FUNCTION)
		if code == 0 || *at[uint8](code + debugByte)&debugBit == 0 {
			continue
		}
		atom := uintptr(at[lib.TJSFunctionBytecode](code).Fdebug.Ffilename)
		file := charsOf(*at[uintptr](rt.Fatom_array + atom*sizeOf[uintptr]()))
		return !vm.isRuntime(file)
	}
	return true
}

func (vm *VM) keepMatch(m match, isFirst bool) {
	last := vm.regexps.last
	old := *last
	vm.dup(stringAt(m.code))
	vm.dup(stringAt(m.subject))
	*last = lastMatch{match: m, isFirst: isFirst, input: vm.dup(stringAt(m.subject))}

	vm.free(old.input)
	if old.code != 0 {
		vm.free(stringAt(old.code))
		vm.free(stringAt(old.subject))
	}
}

// repeatLastMatch sets the spans of the last match. If it returns false, an exception is pending.
func (vm *VM) repeatLastMatch() bool {
	last := vm.regexps.last
	_, length, _ := layoutOf(last.subject)
	var found []span
	for m := last.match; m.start <= length; m.start = nextStart(m, found[0]) {
		vm.poll()
		spans, ok := vm.spansOf(m)
		if !ok {
			return false
		}
		if len(spans) == 0 {
			break
		}
		found = spans
		if !last.isFirst {
			break
		}
	}
	last.spans = found
	return true
}

// nextStart returns where a global search continues. It passes an empty match by one character.
func nextStart(m match, found span) int {
	if found.end > found.start {
		return found.end
	}
	chars, length, shift := layoutOf(m.subject)
	if shift == 1 && flagsOf(m.code)&unicodeFlags != 0 && found.end+1 < length {
		if pair := at[[2]uint16](chars + 2*uintptr(found.end)); pair[0]>>10 == 0xd800>>10 &&
			pair[1]>>10 == 0xdc00>>10 {
			return found.end + 2
		}
	}
	return found.end + 1
}

func isInput(index int32) bool { return index < 2 }

func getLegacy(tls *libc.TLS, cx uintptr, _ value, _ int32, _ uintptr, index int32) value {
	vm := vms.all[lib.XJS_GetContextOpaque(tls, cx)]
	last := vm.regexps.last
	if isInput(index) {
		return vm.dup(last.input)
	}
	if last.code == 0 {
		return vm.toJS("")
	}
	if len(last.spans) == 0 && !vm.repeatLastMatch() {
		return exception
	}

	var part span
	switch name := legacyProperties[index]; name {
	case "lastMatch", "$&":
		part = last.spans[0]
	case "lastParen", "$+":
		if n := len(last.spans); n > 1 {
			part = last.spans[n-1]
		}
	case "leftContext", "$`":
		part.end = last.spans[0].start
	case "rightContext", "$'":
		part.start = last.spans[0].end
		_, part.end, _ = layoutOf(last.subject)
	default:
		if n := int(name[1] - '0'); n < len(last.spans) {
			part = last.spans[n]
		}
	}
	if part.start < 0 {
		return vm.toJS("")
	}
	return vm.substring(last.subject, part)
}

// setLegacy ignores all properties but input, as V8 does.
func setLegacy(tls *libc.TLS, cx uintptr, _ value, _ int32, argv uintptr, index int32) value {
	if !isInput(index) {
		return undefined
	}
	text := lib.XJS_ToString(tls, cx, *at[value](argv))
	if text.Ftag == lib.EJS_TAG_EXCEPTION {
		return text
	}

	vm := vms.all[lib.XJS_GetContextOpaque(tls, cx)]
	vm.free(vm.regexps.last.input)
	vm.regexps.last.input = text
	return undefined
}
