package charset

import (
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/htmlindex"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
)

// Funcs returns the functions that JavaScript calls. check enforces the limit of CPU time.
func Funcs(check func() error) map[string]engine.Func {
	return map[string]engine.Func{
		"findEncoding": func(a engine.Args) (any, error) { return findName(a.Text(0)), nil },
		"decodeLegacy": func(a engine.Args) (any, error) { return decode(a, check) },
	}
}

// findName returns the name of a label's encoding, or "" if TextDecoder has none.
func findName(label string) string {
	label = strings.Trim(label, "\t\n\f\r ")
	if strings.ContainsFunc(label, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return "" // the library would trim and fold these too
	}
	e, err := htmlindex.Get(label)
	if err != nil || e == encoding.Replacement {
		return ""
	}
	name, _ := htmlindex.Name(e) // it knows its own encodings
	return name
}

// decoder decodes one chunk.
type decoder struct {
	table *encoding.Decoder
	state int  // of ISO-2022-JP
	last  bool // no chunk follows
	out   strings.Builder
	buf   [8]byte
}

// reader decodes the first character of b, which is not empty. It returns how many bytes it has
// consumed, and whether they were valid. 0 means that the character is incomplete.
type reader func(d *decoder, b []byte) (n int, ok bool)

var readers = map[string]reader{
	"utf-16le":    func(d *decoder, b []byte) (int, bool) { return d.readUTF16(b, 1) },
	"utf-16be":    func(d *decoder, b []byte) (int, bool) { return d.readUTF16(b, 0) },
	"gbk":         (*decoder).readGB18030,
	"gb18030":     (*decoder).readGB18030,
	"big5":        (*decoder).readDoubleByte,
	"euc-kr":      (*decoder).readDoubleByte,
	"shift_jis":   (*decoder).readShiftJIS,
	"euc-jp":      (*decoder).readEUCJP,
	"iso-2022-jp": (*decoder).readISO2022JP,
}

// checkEvery is the number of characters between two checks of the time limit.
const checkEvery = 1 << 16

// decode returns the text of a chunk, the number of bytes that the next chunk must complete, and
// the next state. After a fatal error the text is nil.
func decode(a engine.Args, check func() error) (any, error) {
	name, b, fatal := a.Text(0), a.Bytes(1), a.Bool(4)
	read := readers[name]
	switch {
	case read == nil:
		read = (*decoder).readSingleByte
	case name == "gbk":
		name = "gb18030"
	case name == "iso-2022-jp":
		name = "euc-jp"
	}
	e, err := htmlindex.Get(name)
	if err != nil {
		return nil, err
	}
	d := &decoder{table: e.NewDecoder(), state: a.Int(2), last: a.Bool(3)}
	d.out.Grow(len(b))
	for count := 1; len(b) > 0; count++ {
		n, ok := read(d, b)
		if n == 0 && !d.last {
			break
		} else if n == 0 {
			n = len(b)
		}
		b = b[n:]
		if !ok && fatal {
			return []any{nil, 0, d.state}, nil
		} else if !ok {
			d.write(utf8.RuneError)
		}
		if count%checkEvery == 0 {
			if err := check(); err != nil {
				return nil, err
			}
		}
	}
	return []any{d.out.String(), len(b), d.state}, nil
}

// write adds a character. It returns true, for the result of a reader.
func (d *decoder) write(r rune) bool {
	d.out.WriteRune(r)
	return true
}

// lookUp adds the character of exactly these bytes, if the table has one.
func (d *decoder) lookUp(b []byte) bool {
	n, _, _ := d.table.Transform(d.buf[:], b, true) // it replaces, and the first character fits
	if r, _ := utf8.DecodeRune(d.buf[:n]); r == utf8.RuneError {
		return false
	}
	d.out.Write(d.buf[:n])
	return true
}

func (d *decoder) readSingleByte(b []byte) (int, bool) {
	if b[0] < 0x80 {
		return 1, d.write(rune(b[0]))
	}
	// The tables leave out the C1 controls.
	return 1, d.lookUp(b[:1]) || b[0] < 0xa0 && d.write(rune(b[0]))
}

// readUTF16 takes the index of the high byte within a unit.
func (d *decoder) readUTF16(b []byte, high int) (int, bool) {
	unit := func(at int) rune { return rune(b[at+high])<<8 | rune(b[at+1-high]) }
	switch {
	case len(b) < 2:
		return 0, false
	case !utf16.IsSurrogate(unit(0)):
		return 2, d.write(unit(0))
	case unit(0) >= 0xdc00:
		return 2, false
	case len(b) < 4:
		return 0, false
	}
	if r := utf16.DecodeRune(unit(0), unit(2)); r != utf8.RuneError {
		return 4, d.write(r)
	}
	return 2, false
}
