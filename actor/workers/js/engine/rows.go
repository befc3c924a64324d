package engine

import (
	"math"

	"modernc.org/libc"
	lib "modernc.org/libquickjs"
)

// The functions here are the inner loops over the rows of a query, which the interpreter would run
// several times slower. runtime/border.d.ts describes them.

func nameRows(tls *libc.TLS, cx uintptr, _ value, _ int32, argv uintptr) value {
	vm, args := vms.all[lib.XJS_GetContextOpaque(tls, cx)], sliceAt[value](argv, 2)
	columns, rows := args[0], args[1]
	width := vm.lengthOf(columns)

	out, named := vm.newArray(vm.lengthOf(rows))
	isSimple := false
	for i := range named {
		row := vm.element(rows, i)
		if isSimple {
			object, cells := vm.newObject(shapeOf(named[0]))
			for c := range cells {
				cells[c] = vm.element(row, c)
			}
			named[i] = object
		} else {
			named[i] = lib.XJS_NewObject(tls, cx)
			for c := range width {
				vm.define(named[i], vm.element(columns, c), vm.element(row, c))
			}
			isSimple = hasSimpleShape(named[0], width) // unless a name occurs twice
		}
		vm.free(row)
	}
	return out
}

func fitJSON(tls *libc.TLS, cx uintptr, _ value, _ int32, argv uintptr) value {
	vm := vms.all[lib.XJS_GetContextOpaque(tls, cx)]
	rows, ok := elementsOf(*at[value](argv))
	for i := 0; ok && i < len(rows); i++ {
		var cells []value
		cells, ok = elementsOf(rows[i])
		for c := 0; ok && c < len(cells); c++ {
			ok = fitsJSON(cells[c])
		}
	}
	return vm.toJS(ok)
}

func fitsJSON(cell value) bool {
	switch cell.Ftag {
	case lib.EJS_TAG_NULL, lib.EJS_TAG_INT, lib.EJS_TAG_STRING:
		return true
	case lib.EJS_TAG_FLOAT64:
		f := math.Abs(math.Float64frombits(cell.Fu.Fuint641))
		return 0 < f && f <= math.MaxFloat64
	}
	return false
}
