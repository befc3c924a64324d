package engine

import (
	"unsafe"

	lib "modernc.org/libquickjs"
)

// initializerLocator gives class initializers their position in the source while a module compiles.
//
// QuickJS wraps the fields and static blocks of a class in hidden functions, and puts them at
// offset 0. It computes line numbers by scanning from one function to the next, so each such class
// would cost a scan to the start of the module and back: seconds for a large bundle. The parser has
// no hook, but it allocates each function's definition through realloc. Only debug information
// changes, and a block that fails a check is left alone.
type initializerLocator struct {
	cx   uintptr // 0 while no module compiles
	root uintptr // the definition of the module, which is allocated first and freed last

	// The latest block that may be a definition, and the parser's function and offset at that time.
	candidate, parent uintptr
	offset            uint32
}

const (
	definitionHeader = unsafe.Sizeof(lib.TJSMallocLargeBlockHeader{})
	definitionSize   = definitionHeader + unsafe.Sizeof(lib.TJSFunctionDef{})
)

// resizeBlock calls h.resizeBlock. The engine fills a definition in after it gets the block, so the
// position is set in the next call, before that can free anything.
func (l *initializerLocator) resizeBlock(h *heap, p uintptr, n int) uintptr {
	if l.candidate != 0 {
		l.setPosition()
		l.candidate = 0
	}
	moved := h.resizeBlock(p, n)
	switch {
	case p+definitionHeader == l.root:
		*l = initializerLocator{}
	case p == 0 && uintptr(n) == definitionSize:
		l.noteCandidate(moved + definitionHeader)
	}
	return moved
}

func (l *initializerLocator) noteCandidate(p uintptr) {
	if l.root == 0 {
		l.root = p
		return
	}
	root := at[lib.TJSFunctionDef](l.root)
	if root.Fctx != l.cx || root.Fmodule == 0 {
		return
	}
	parser := at[lib.TJSParseState](root.Fget_line_col_cache -
		unsafe.Offsetof(lib.TJSParseState{}.Fget_line_col_cache))
	l.candidate, l.parent = p, parser.Fcur_func
	l.offset = uint32(parser.Flast_ptr - parser.Fbuf_start)
}

func (l *initializerLocator) setPosition() {
	f := at[lib.TJSFunctionDef](l.candidate)
	// A string can have the same size, but only a definition is its parent's last child.
	isDefinition := f.Fctx == l.cx && f.Fparent == l.parent &&
		at[lib.TJSFunctionDef](l.parent).Fchild_list.Fprev == l.candidate+unsafe.Offsetof(f.Flink)
	// A plain function can begin at offset 0, but a method cannot.
	if isDefinition && f.Fsource_pos == 0 && f.Fhas_home_object != 0 {
		f.Fsource_pos = l.offset
	}
}
