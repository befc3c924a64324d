package charset

import "unicode/utf8"

func within(c, low, high byte) bool { return low <= c && c <= high }

// readSequence decodes a character of n bytes. If it is invalid, a last byte of ASCII is read
// again: a stray lead byte must not swallow a quote.
func (d *decoder) readSequence(b []byte, n int) (int, bool) {
	switch {
	case len(b) < n:
		return 0, false
	case d.lookUp(b[:n]):
		return n, true
	case b[n-1] < 0x80:
		return n - 1, false
	}
	return n, false
}

func (d *decoder) readDoubleByte(b []byte) (int, bool) {
	if within(b[0], 0x81, 0xfe) {
		return d.readSequence(b, 2)
	}
	return 1, b[0] < 0x80 && d.write(rune(b[0]))
}

func (d *decoder) readGB18030(b []byte) (int, bool) {
	switch {
	case !within(b[0], 0x81, 0xfe):
		return 1, d.lookUp(b[:1])
	case len(b) < 2:
		return 0, false
	case !within(b[1], '0', '9'):
		if r := findNewerGB(b[0], b[1]); r != 0 {
			return 2, d.write(r)
		}
		return d.readSequence(b, 2)
	case len(b) > 2 && !within(b[2], 0x81, 0xfe), len(b) > 3 && !within(b[3], '0', '9'):
		return 1, false
	case len(b) < 4:
		return 0, false
	case string(b[:4]) == "\x84\x31\xa4\x37": // lookUp would take it for an error
		return 4, d.write(utf8.RuneError)
	case string(b[:4]) == "\x81\x35\xf4\x37":
		return 4, d.write(0xe7c7)
	}
	return 4, d.lookUp(b[:4])
}

// newerGB has the characters that GB 18030 assigned in 2005 and 2022.
var newerGB = map[rune]rune{0xa8bc: 0x1e3f, 0xa6d9: 0xfe10, 0xa6da: 0xfe12, 0xa6db: 0xfe11,
	0xa6dc: 0xfe13, 0xa6dd: 0xfe14, 0xa6de: 0xfe15, 0xa6df: 0xfe16, 0xa6ec: 0xfe17, 0xa6ed: 0xfe18,
	0xa6f3: 0xfe19, 0xfe59: 0x9fb4, 0xfe61: 0x9fb5, 0xfe66: 0x9fb6, 0xfe67: 0x9fb7, 0xfe6d: 0x9fb8,
	0xfe7e: 0x9fb9, 0xfe90: 0x9fba, 0xfea0: 0x9fbb}

// findNewerGB returns a character that the table lacks, or 0: those of newerGB, and of the three
// user-defined areas.
func findNewerGB(lead, trail byte) rune {
	switch high := within(trail, 0xa1, 0xfe); {
	case high && within(lead, 0xaa, 0xaf):
		return 0xe000 + rune(lead-0xaa)*94 + rune(trail-0xa1)
	case high && lead >= 0xf8:
		return 0xe234 + rune(lead-0xf8)*94 + rune(trail-0xa1)
	case lead == 0xa3 && trail == 0xa0: // the ideographic space
	case within(lead, 0xa1, 0xa7) && within(trail, 0x40, 0xa0) && trail != 0x7f:
		return 0xe4c6 + rune(lead-0xa1)*96 + indexTrail(trail)
	}
	return newerGB[rune(lead)<<8|rune(trail)]
}

// indexTrail numbers the trail bytes from 0x40, which skip 0x7f.
func indexTrail(c byte) rune { return rune(c - 0x40 - c>>7) }

func (d *decoder) readShiftJIS(b []byte) (int, bool) {
	switch {
	case !within(b[0], 0x81, 0x9f) && !within(b[0], 0xe0, 0xfc):
		return 1, d.lookUp(b[:1])
	case len(b) > 1 && within(b[0], 0xf0, 0xf9) && within(b[1], 0x40, 0xfc) && b[1] != 0x7f:
		return 2, d.write(0xe000 + rune(b[0]-0xf0)*188 + indexTrail(b[1])) // user-defined
	}
	return d.readSequence(b, 2)
}

func (d *decoder) readEUCJP(b []byte) (int, bool) {
	switch {
	case b[0] == 0x8f && len(b) > 1 && within(b[1], 0xa1, 0xfe):
		return d.readSequence(b, 3)
	case b[0] == 0x8e || b[0] == 0x8f || within(b[0], 0xa1, 0xfe):
		return d.readSequence(b, 2)
	}
	return 1, b[0] < 0x80 && d.write(rune(b[0]))
}

// The state of ISO-2022-JP is a character set, and the bit justEscaped.
const (
	setASCII = iota
	setRoman
	setKatakana
	setKanji
	justEscaped
)

const escape = 0x1b

var escapes = map[string]int{"(B": setASCII, "(J": setRoman, "(I": setKatakana, "$@": setKanji,
	"$B": setKanji}

func (d *decoder) readISO2022JP(b []byte) (int, bool) {
	c := b[0]
	if c == escape && len(b) >= 3 {
		if set, ok := escapes[string(b[1:3])]; ok {
			repeated := d.state&justEscaped != 0
			d.state = set | justEscaped
			return 3, !repeated
		}
	} else if c == escape && !d.last && (len(b) == 1 || b[1] == '(' || b[1] == '$') {
		return 0, false
	}
	switch d.state &^= justEscaped; {
	case c == escape || c == 0x0e || c == 0x0f || c >= 0x80:
		return 1, false
	case d.state == setKatakana:
		return 1, within(c, 0x21, 0x5f) && d.write(0xff61+rune(c-0x21))
	case d.state == setRoman && c == '\\':
		return 1, d.write('¥')
	case d.state == setRoman && c == '~':
		return 1, d.write('‾')
	case d.state != setKanji:
		return 1, d.write(rune(c))
	case !within(c, 0x21, 0x7e) || len(b) > 1 && b[1] == escape:
		return 1, false
	case len(b) < 2:
		return 0, false
	}
	return 2, within(b[1], 0x21, 0x7e) && d.lookUp([]byte{c | 0x80, b[1] | 0x80}) // as EUC-JP
}
