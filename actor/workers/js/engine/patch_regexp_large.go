package engine

import (
	"bytes"
	"strings"

	"modernc.org/libc"
	lib "modernc.org/libquickjs"

	"github.com/ringfence/ringfence/actor/workers/js/internal/groups"
)

// QuickJS allows 254 groups, and a router such as Hono's needs two for each route. But without
// back-references, groups do not affect what matches. So a large expression is compiled once
// without groups, which is what the engine runs, and once more for every 254 groups. These parts
// run after a match, at its index.
//
// The names and the parts follow the engine's bytecode in the same string, so that they travel
// with it into copies of the expression and into compiled modules:
//
//	bytecode without groups | names, separated by commas | NUL | part | part | ...

const (
	groupsPerPart = 254
	maxGroups     = 1<<15 - 1 // as in V8
	maxLargeCode  = 32 << 20  // bytes; the size grows with the square of the groups
)

func isLarge(code uintptr) bool {
	b := charsOf(code)
	return len(b) > codeSize(b) && flagsOf(code)&namesFlag == 0
}

func splitLarge(code uintptr) (names, parts []byte) {
	b := charsOf(code)
	names, parts, _ = bytes.Cut(b[codeSize(b):], []byte{0})
	return names, parts
}

// constructRegExp is the function RegExp.
func constructRegExp(tls *libc.TLS, cx uintptr, target value, argc int32, argv uintptr) value {
	vm := vms.all[lib.XJS_GetContextOpaque(tls, cx)]
	result := vm.regexps.construct.original(tls, cx, target, argc, argv)
	if result.Ftag != lib.EJS_TAG_EXCEPTION {
		return result
	}

	pattern, flags := at[[2]value](argv)[0], at[[2]value](argv)[1] // the engine pads them
	if re := regexpOf(pattern); re != nil {
		pattern = stringAt(re.Fpattern)
	}
	code := vm.compileLarge(pattern, flags)
	if code.Ftag == lib.EJS_TAG_EXCEPTION {
		return code
	}
	defer vm.free(code)
	source := lib.XJS_ToString(tls, cx, pattern)
	if source.Ftag == lib.EJS_TAG_EXCEPTION {
		return source
	}
	defer vm.free(source)

	// The engine makes an empty expression of the right class, which then gets the real contents.
	empty := tls.Alloc(2 * valueSize)
	defer tls.Free(2 * valueSize)
	*at[[2]value](empty) = [2]value{undefined, undefined}
	result = vm.regexps.construct.original(tls, cx, target, 2, empty)
	if re := regexpOf(result); re != nil {
		vm.free(stringAt(re.Fpattern))
		vm.free(stringAt(re.Fbytecode))
		re.Fpattern = address(vm.dup(source))
		re.Fbytecode = address(vm.dup(code))
	}
	return result
}

// compileLiteral is the parser's callback for a literal.
func compileLiteral(tls *libc.TLS, cx uintptr, pattern, flags value) value {
	vm := vms.all[lib.XJS_GetContextOpaque(tls, cx)]
	code := vm.regexps.compile(tls, cx, pattern, flags)
	if code.Ftag != lib.EJS_TAG_EXCEPTION {
		return code
	}
	vm.regexps.largeLiterals++
	return vm.compileLarge(pattern, flags)
}

// compileLarge is called while the exception of a compilation is pending. It returns bytecode if
// the only fault was the number of groups. Otherwise an exception is still pending.
func (vm *VM) compileLarge(pattern, flags value) value {
	thrown := at[lib.TJSRuntime](vm.rt).Fcurrent_exception
	if pattern.Ftag == lib.EJS_TAG_OBJECT || flags.Ftag == lib.EJS_TAG_OBJECT ||
		lib.XJS_GetClassID(vm.tls, thrown) != lib.EJS_CLASS_ERROR ||
		!strings.HasPrefix(vm.ownText(thrown, lib.EJS_ATOM_message), "too many captures") {
		return exception
	}
	p, ok := groups.Parse(vm.text(pattern), strings.Contains(vm.text(flags), "v"))
	if !ok || len(p.Names) > maxGroups {
		return exception
	}

	code, ok := vm.appendCode(nil, p.Capturing(0, 0), flags)
	if !ok || len(code)*(len(p.Names)/groupsPerPart+2) > maxLargeCode {
		return exception
	}
	for i, name := range p.Names {
		if i > 0 {
			code = append(code, ',')
		}
		if code, ok = vm.appendName(code, name, flags); !ok {
			return exception
		}
	}
	code = append(code, 0)
	for i := 0; i < len(p.Names); i += groupsPerPart {
		if code, ok = vm.appendCode(code, p.Capturing(i, i+groupsPerPart), flags); !ok {
			return exception
		}
	}

	vm.ignoreException()
	vm.watchMatches()
	return vm.toJS(fromLatin1(code))
}

// appendCode appends the bytecode of a pattern. If ok is false, an exception is pending.
func (vm *VM) appendCode(b []byte, pattern string, flags value) (_ []byte, ok bool) {
	vm.poll()
	text := vm.toJS(pattern)
	defer vm.free(text)
	code := vm.regexps.compile(vm.tls, vm.cx, text, flags)
	if code.Ftag == lib.EJS_TAG_EXCEPTION {
		return nil, false
	}
	defer vm.free(code)
	return append(b, charsOf(address(code))...), true
}

// appendName lets the engine check the name of a group, and resolve its escapes.
func (vm *VM) appendName(b []byte, name string, flags value) (_ []byte, ok bool) {
	if name == "" {
		return b, true
	}
	code, ok := vm.appendCode(nil, "(?<"+name+">)", flags)
	if !ok {
		return nil, false
	}
	resolved, _, _ := bytes.Cut(code[codeSize(code):], []byte{0})
	return append(b, resolved...), true
}

// addGroups completes the engine's result for a large expression. If it returns false, an exception
// is pending.
func (vm *VM) addGroups(result value, m match) bool {
	spans, ok := vm.spansOf(m)
	if !ok {
		return false
	}
	names, _ := splitLarge(m.code)
	vm.fillGroups(result, spans, names, func(s span) value { return vm.substring(m.subject, s) })
	if flagsOf(m.code)&indicesFlag == 0 {
		return true
	}

	indices := vm.property(result, "indices")
	defer vm.free(indices)
	vm.fillGroups(indices, spans, names, func(s span) value {
		if s.start < 0 {
			return undefined
		}
		return vm.toJS([]any{s.start, s.end})
	})
	return true
}

// fillGroups gives an array an element for each group, and the property groups if any has a name.
func (vm *VM) fillGroups(array value, spans []span, names []byte, element func(span) value) {
	tls, cx := vm.tls, vm.cx
	named, i := undefined, 0
	for name := range bytes.SplitSeq(names, []byte{','}) {
		i++
		v := element(spans[i])
		if len(name) > 0 {
			if named.Ftag == lib.EJS_TAG_UNDEFINED {
				named = lib.XJS_NewObjectProto(tls, cx, vm.toJS(nil))
			}
			vm.setNamedGroup(named, string(name), v)
		}
		lib.XJS_DefinePropertyValueUint32(tls, cx, array, uint32(i), v, lib.MJS_PROP_C_W_E)
	}
	lib.XJS_DefinePropertyValue(tls, cx, array, lib.EJS_ATOM_groups, named, lib.MJS_PROP_C_W_E)
}

// setNamedGroup prefers the group that took part, if several alternatives have the same name.
func (vm *VM) setNamedGroup(named value, name string, v value) {
	earlier := vm.property(named, name)
	defer vm.free(earlier)
	if earlier.Ftag == lib.EJS_TAG_UNDEFINED {
		vm.withText(name, func(p uintptr) {
			lib.XJS_DefinePropertyValueStr(vm.tls, vm.cx, named, p, vm.dup(v), lib.MJS_PROP_C_W_E)
		})
	}
}
