package nodeapi

import (
	"bytes"
	"net/netip"
	"slices"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
)

// Funcs are the functions that JavaScript calls. runtime/border.d.ts has their signatures.
var Funcs = map[string]engine.BorrowFunc{
	"measureText":  measureText,
	"writeText":    writeText,
	"encodeText":   encodeText,
	"encodeInto":   encodeInto,
	"readText":     readText,
	"isEncoded":    isEncoded,
	"atob":         atob,
	"btoa":         btoa,
	"compareBytes": func(a engine.Args) any { return bytes.Compare(a.Bytes(0), a.Bytes(1)) },
	"findBytes":    findBytes,
	"swapBytes":    swapBytes,
	"ipVersion":    findIPVersion,
}

func findBytes(a engine.Args) any {
	b, wanted := a.Bytes(0), a.Bytes(1)
	from := min(max(a.Int(2), 0), len(b))
	if backward := a.Bool(3); backward {
		return bytes.LastIndex(b[:min(from+len(wanted), len(b))], wanted)
	}
	if i := bytes.Index(b[from:], wanted); i >= 0 {
		return from + i
	}
	return -1
}

func swapBytes(a engine.Args) any {
	for word := range slices.Chunk(a.Bytes(0), max(a.Int(1), 1)) {
		slices.Reverse(word)
	}
	return nil
}

func findIPVersion(a engine.Args) any {
	var text [256]byte // more than an address and the name of a zone need
	_, n := a.Units(0).WriteUTF8(text[:])
	switch addr, err := netip.ParseAddr(string(text[:n])); {
	case err != nil || n != a.Units(0).Len():
		return 0
	case addr.Is4():
		return 4
	}
	return 6
}
