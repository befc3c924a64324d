package engine

import (
	"encoding/binary"
	"iter"
	"slices"
	_ "unsafe" // for linkname

	lib "modernc.org/libquickjs"
)

// opcodes describes the engine's instructions. The compiler's temporary ones follow nop.
//
//go:linkname opcodes modernc.org/libquickjs._opcode_info
var opcodes [263]lib.TJSOpCode

func opcodeOf(op byte) lib.TJSOpCode {
	if op > lib.EOP_nop {
		return opcodes[int(op)+len(opcodes)-lib.EOP_COUNT]
	}
	return opcodes[op]
}

// instructions yields the offset and the bytes of each instruction.
func instructions(code []byte) iter.Seq2[int, []byte] {
	return func(yield func(int, []byte) bool) {
		for offset := 0; offset < len(code); {
			end := offset + int(opcodeOf(code[offset]).Fsize)
			if !yield(offset, code[offset:end]) {
				return
			}
			offset = end
		}
	}
}

// jumpOf returns the place of a jump's operand within the instruction, or 0 if it is no jump, and
// the distance from there to its target.
func jumpOf(in []byte) (operand, distance int) {
	switch opcodeOf(in[0]).Ffmt {
	case lib.EOP_FMT_label8:
		return 1, int(int8(in[1]))
	case lib.EOP_FMT_label16:
		return 1, int(int16(binary.NativeEndian.Uint16(in[1:])))
	case lib.EOP_FMT_label, lib.EOP_FMT_label_u16:
		operand = 1
	case lib.EOP_FMT_atom_label_u8, lib.EOP_FMT_atom_label_u16:
		operand = 5
	default:
		return 0, 0
	}
	return operand, int(int32(binary.NativeEndian.Uint32(in[operand:])))
}

// longJumps has the 32-bit form of each short jump.
var longJumps = [256]byte{lib.EOP_goto8: lib.EOP_goto, lib.EOP_goto16: lib.EOP_goto,
	lib.EOP_if_true8: lib.EOP_if_true, lib.EOP_if_false8: lib.EOP_if_false}

// insertBefore returns code with prefixes before the instructions at their offsets, and the new
// offset for each old one. A jump to such an instruction leads to its prefix. No jump may get one.
func insertBefore(code []byte, prefixes map[int][]byte) (out []byte, moved []int) {
	moved = make([]int, len(code)+1)
	for offset, in := range instructions(code) {
		for i := range in {
			moved[offset+i] = len(out)
		}
		out = append(out, prefixes[offset]...)
		if long := longJumps[in[0]]; long != 0 {
			out = append(out, long, 0, 0, 0, 0)
		} else {
			out = append(out, in...)
		}
	}
	moved[len(code)] = len(out)

	for offset, in := range instructions(code) {
		if operand, distance := jumpOf(in); operand != 0 {
			from := moved[offset] + operand
			binary.NativeEndian.PutUint32(out[from:], uint32(moved[offset+operand+distance]-from))
		}
	}
	return out, moved
}

// moveLines returns a function's table of source positions for the new offsets of its instructions.
// sourcePosition reads the same format.
func moveLines(table []byte, moved []int) []byte {
	next := func() uint64 {
		v, n := binary.Uvarint(table)
		table = table[n:]
		return v
	}
	out := binary.AppendUvarint(nil, next()) // the function's line
	out = binary.AppendUvarint(out, next())  // and its column

	for offset := 0; len(table) > 0; {
		op, previous := int(table[0]), offset
		table = table[1:]
		var lines []byte
		if op == 0 {
			offset += int(next())
			lines = binary.AppendUvarint(nil, next())
		} else {
			op -= lib.MPC2LINE_OP_FIRST
			offset += op / lib.MPC2LINE_RANGE
			lines = binary.AppendVarint(nil, int64(op%lib.MPC2LINE_RANGE+lib.MPC2LINE_BASE))
		}
		out = binary.AppendUvarint(append(out, 0), uint64(moved[offset]-moved[previous]))
		out = binary.AppendUvarint(append(out, lines...), next())
	}
	return out
}

// function is a compiled function within the engine.
type function struct{ *lib.TJSFunctionBytecode }

func (f function) code() []byte { return bytesAt(f.Fbyte_code_buf, int(f.Fbyte_code_len)) }

func (f function) constants() []value { return sliceAt[value](f.Fcpool, int(f.Fcpool_count)) }

// functionsOf returns the functions of a module or script that was just compiled.
func functionsOf(v value) []function {
	if v.Ftag == lib.EJS_TAG_MODULE {
		v = at[lib.TJSModuleDef](address(v)).Ffunc_obj
	}
	all := []function{{at[lib.TJSFunctionBytecode](address(v))}}
	for i := 0; i < len(all); i++ {
		for _, c := range all[i].constants() {
			if c.Ftag == lib.EJS_TAG_FUNCTION_BYTECODE {
				all = append(all, function{at[lib.TJSFunctionBytecode](address(c))})
			}
		}
	}
	return all
}

// allFunctions yields the VM's compiled functions. No JavaScript may run meanwhile.
func (vm *VM) allFunctions(yield func(function) bool) {
	list := &at[lib.TJSRuntime](vm.rt).Fgc_obj_list
	for p := list.Fnext; at[lib.Tlist_head](p) != list; p = at[lib.Tlist_head](p).Fnext {
		kind := at[lib.TJSMallocBlockHeader](p-sizeOf[lib.TJSMallocBlockHeader]()).F__ccgo3 & 0x7f
		if kind == lib.EJS_GC_OBJ_TYPE_FUNCTION_BYTECODE &&
			!yield(function{at[lib.TJSFunctionBytecode](p)}) {
			return
		}
	}
}

// insert applies insertBefore to a function that has debug information, and has not run yet.
func (vm *VM) insert(f function, prefixes map[int][]byte) {
	code, moved := insertBefore(f.code(), prefixes)
	lines := moveLines(bytesAt(f.Fdebug.Fpc2line_buf, int(f.Fdebug.Fpc2line_len)), moved)

	// The engine frees the table of positions with the function, so the code shares its block.
	block := slices.Concat(lines, code)
	p := lib.Xjs_realloc(vm.tls, vm.cx, f.Fdebug.Fpc2line_buf, lib.Tsize_t(len(block)))
	copy(bytesAt(p, len(block)), block)
	f.Fdebug.Fpc2line_buf = p
	f.Fdebug.Fpc2line_len = int32(len(lines))
	f.Fbyte_code_buf = p + uintptr(len(lines))
	f.Fbyte_code_len = int32(len(code))
}
