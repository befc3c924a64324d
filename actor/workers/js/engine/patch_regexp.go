package engine

import (
	"encoding/binary"
	"strings"
	"unicode/utf8"
	"unsafe"

	"modernc.org/libc"
	lib "modernc.org/libquickjs"
)

// V8's regular expressions have two things that those of QuickJS lack: more than 254 groups
// (patch_regexp_large.go), and properties such as RegExp.$1 (patch_regexp_last.go). Both need
// to see every match, so this file replaces the code behind the built-in functions.

// regexps is a VM's state for regular expressions.
type regexps struct {
	construct, exec, replace builtin
	compile                  func(tls *libc.TLS, cx uintptr, pattern, flags value) value

	largeLiterals int        // how many were compiled
	last          *lastMatch // nil without Config.LastMatch
}

// installRegExps must run before any code, which could replace the built-in functions.
func (vm *VM) installRegExps() {
	r, cx := &vm.regexps, at[lib.TJSContext](vm.cx)
	prototype := vm.regexpPrototype()
	r.construct = newBuiltin(cx.Fregexp_ctor)
	r.exec = newBuiltin(lib.XGetProperty(vm.tls, vm.cx, prototype, lib.EJS_ATOM_exec))
	r.replace = newBuiltin(lib.XGetProperty(vm.tls, vm.cx, prototype, lib.EJS_ATOM_Symbol_replace))
	*(*uintptr)(unsafe.Pointer(&r.compile)) = cx.Fcompile_regexp

	r.construct.redirect(constructRegExp)
	cx.Fcompile_regexp = pointer(compileLiteral)
}

// watchMatches makes all matches pass through this file. Only a VM that needs it pays for it.
func (vm *VM) watchMatches() {
	vm.regexps.exec.redirect(execRegExp)
	vm.regexps.replace.redirect(replaceRegExp)
}

// execRegExp is RegExp.prototype.exec, which test, match, search and split call too.
func execRegExp(tls *libc.TLS, cx uintptr, this value, argc int32, argv uintptr) value {
	vm := vms.all[lib.XJS_GetContextOpaque(tls, cx)]
	result := vm.regexps.exec.original(tls, cx, this, argc, argv)
	if result.Ftag != lib.EJS_TAG_OBJECT {
		return result
	}

	// The engine's shape for a result has length, index, input and groups.
	m := match{code: regexpOf(this).Fbytecode, subject: address(slot(result, 2)),
		start: int(int32(slot(result, 1).Fu.Fuint641))}
	if isLarge(m.code) && !vm.addGroups(result, m) {
		vm.free(result)
		return exception
	}
	if vm.keepsMatch() {
		vm.keepMatch(m, false)
	}
	return result
}

// replaceRegExp is RegExp.prototype[Symbol.replace]. The engine has a fast path for a replacement
// that is text, but only while exec has its original code. The other path keeps an array for each
// match, and so a long text would exceed the memory limit.
func replaceRegExp(tls *libc.TLS, cx uintptr, this value, argc int32, argv uintptr) value {
	vm := vms.all[lib.XJS_GetContextOpaque(tls, cx)]
	r, args := &vm.regexps, at[[2]value](argv) // the engine pads them
	if !vm.isPlainRegExp(this) || !vm.hasBuiltinExec() || args[0].Ftag == lib.EJS_TAG_OBJECT ||
		args[1].Ftag == lib.EJS_TAG_OBJECT || args[1].Ftag == lib.EJS_TAG_SYMBOL {
		return r.replace.original(tls, cx, this, argc, argv)
	}

	if vm.keepsMatch() { // the fast path does not tell whether it has found anything
		subject := lib.XJS_ToString(tls, cx, args[0])
		if subject.Ftag == lib.EJS_TAG_EXCEPTION {
			return subject
		}
		m := match{code: regexpOf(this).Fbytecode, subject: address(subject)}
		var room [8]span
		spans, ok := vm.search(room[:0], charsOf(m.code), m.subject, 0)
		if ok && len(spans) == 0 {
			return subject
		}
		defer vm.free(subject)
		if !ok {
			return exception
		}
		m.start = spans[0].start
		vm.keepMatch(m, flagsOf(m.code)&globalFlag != 0)
	}

	r.exec.redirect(r.exec.original)
	result := r.replace.original(tls, cx, this, argc, argv)
	r.exec.redirect(execRegExp)
	return result
}

// isPlainRegExp reports whether v is an expression that the engine can match by itself, has no
// properties or class of its own, and has a lastIndex of 0.
func (vm *VM) isPlainRegExp(v value) bool {
	return regexpOf(v) != nil &&
		at[lib.TJSObject](address(v)).Fshape == at[lib.TJSContext](vm.cx).Fregexp_shape &&
		slot(v, 0).Ftag == lib.EJS_TAG_INT && int32(slot(v, 0).Fu.Fuint641) == 0 &&
		!isLarge(regexpOf(v).Fbytecode)
}

// hasBuiltinExec reports whether the code has left RegExp.prototype.exec alone. It calls no getter.
func (vm *VM) hasBuiltinExec() bool {
	size := int(sizeOf[lib.TJSPropertyDescriptor]())
	p := vm.tls.Alloc(size)
	defer vm.tls.Free(size)
	if lib.XJS_GetOwnProperty(vm.tls, vm.cx, p, vm.regexpPrototype(), lib.EJS_ATOM_exec) <= 0 {
		return false
	}

	d := at[lib.TJSPropertyDescriptor](p)
	defer vm.free(d.Fvalue)
	vm.free(d.Fgetter)
	vm.free(d.Fsetter)
	return findCFunction(d.Fvalue) == pointer(execRegExp)
}

func (vm *VM) regexpPrototype() value {
	prototypes := at[lib.TJSContext](vm.cx).Fclass_proto
	return *at[value](prototypes + lib.EJS_CLASS_REGEXP*sizeOf[value]())
}

// match is enough to repeat a match. Its addresses are those of strings of the engine.
type match struct {
	code, subject uintptr
	start         int
}

// span is the place of a group in the subject. start is negative if the group took no part.
type span struct{ start, end int }

// search runs bytecode from an index on, and appends the spans of the match and its groups, if it
// finds one. If ok is false, an exception is pending.
func (vm *VM) search(spans []span, code []byte, subject uintptr, from int) (_ []span, ok bool) {
	const word = int(unsafe.Sizeof(uintptr(0)))
	p := uintptr(unsafe.Pointer(&code[0]))
	size := word * int(lib.Xlre_get_alloc_count(vm.tls, p))
	captures := vm.tls.Alloc(size)
	defer vm.tls.Free(size)

	chars, length, shift := layoutOf(subject)
	found := lib.Xlre_exec(vm.tls, captures, p, chars, int32(from), int32(length), int32(shift),
		vm.cx)
	if found < 0 {
		vm.poll()
		vm.withText("out of memory in regexp execution", // as the engine says
			func(text uintptr) { lib.XJS_ThrowInternalError(vm.tls, vm.cx, text, 0) })
		return nil, false
	}
	if found == 0 {
		return spans, true
	}

	count := lib.Xlre_get_capture_count(vm.tls, p)
	for _, c := range unsafe.Slice(at[[2]uintptr](captures), count) {
		if c[0] == 0 || c[1] == 0 {
			spans = append(spans, span{-1, -1})
		} else {
			spans = append(spans, span{int(c[0]-chars) >> shift, int(c[1]-chars) >> shift})
		}
	}
	return spans, true
}

// spansOf repeats a match. If ok is false, an exception is pending.
func (vm *VM) spansOf(m match) (spans []span, ok bool) {
	if !isLarge(m.code) {
		return vm.search(nil, charsOf(m.code), m.subject, m.start)
	}

	_, parts := splitLarge(m.code)
	for ; len(parts) > 0; parts = parts[codeSize(parts):] {
		n := len(spans)
		if spans, ok = vm.search(spans, parts, m.subject, m.start); !ok {
			return nil, false
		}
		if n > 0 { // each part begins with the whole match
			spans = append(spans[:n], spans[n+1:]...)
		}
	}
	return spans, true
}

// Flags in the header of bytecode.
const (
	globalFlag   = 1 << 0
	unicodeFlags = 1<<4 | 1<<8
	indicesFlag  = 1 << 6
	namesFlag    = 1 << 7
)

func flagsOf(code uintptr) uint16 { return binary.NativeEndian.Uint16(charsOf(code)) }

// codeSize returns the size of the bytecode with which b begins, without the names of its groups.
func codeSize(b []byte) int {
	return lib.MRE_HEADER_LEN + int(binary.NativeEndian.Uint32(b[lib.MRE_HEADER_BYTECODE_LEN:]))
}

var exception = value{Ftag: lib.EJS_TAG_EXCEPTION}

// regexpOf returns nil unless v is a RegExp.
func regexpOf(v value) *lib.TJSRegExp {
	if v.Ftag != lib.EJS_TAG_OBJECT ||
		at[lib.TJSObject](address(v)).Fclass_id != lib.EJS_CLASS_REGEXP {
		return nil
	}
	return (*lib.TJSRegExp)(unsafe.Pointer(&at[lib.TJSObject](address(v)).Fu))
}

// slot returns a property of an object whose shape is known, without a new reference.
func slot(object value, i uintptr) value {
	return *at[value](at[lib.TJSObject](address(object)).Fprop + i*sizeOf[lib.TJSProperty]())
}

func stringAt(p uintptr) value { return scalar(lib.EJS_TAG_STRING, uint64(p)) }

// layoutOf describes a string of the engine. shift is 1 if a character has two bytes.
func layoutOf(s uintptr) (chars uintptr, length, shift int) {
	header := *at[uint32](s)
	return s + sizeOf[lib.TJSString](), int(header &^ (1 << 31)), int(header >> 31)
}

// charsOf returns the memory of a string of the engine.
func charsOf(s uintptr) []byte {
	chars, length, shift := layoutOf(s)
	return bytesAt(chars, length<<shift)
}

// substring returns a part of a string of the engine, or undefined for a group that took no part.
func (vm *VM) substring(s uintptr, part span) value {
	if part.start < 0 {
		return undefined
	}
	chars, length, shift := layoutOf(s)
	if shift == 0 {
		return vm.toJS(fromLatin1(bytesAt(chars, length)[part.start:part.end]))
	}

	var text []byte
	for _, c := range unsafe.Slice(at[uint16](chars), length)[part.start:part.end] {
		if utf8.ValidRune(rune(c)) {
			text = utf8.AppendRune(text, rune(c))
		} else { // a surrogate, which the engine accepts
			text = append(text, 0xed, 0x80|byte(c>>6)&0x3f, 0x80|byte(c)&0x3f)
		}
	}
	return vm.toJS(string(text))
}

func fromLatin1(b []byte) string {
	var text strings.Builder
	text.Grow(len(b))
	for _, c := range b {
		text.WriteRune(rune(c))
	}
	return text.String()
}
