package pagefile

import (
	"encoding/binary"
	"errors"
	"slices"
)

// maxGap is how many equal bytes may be part of a run. To begin another run costs two bytes.
const maxGap = 4

// difference returns what turns the page base into the page next. ok is false if that has more than
// limit bytes: then the page is better written whole.
func difference(base, next []byte, limit int) (d []byte, ok bool) {
	const word = 8
	d = make([]byte, 0, 64)
	for at, end := 0, 0; ; {
		for at+word <= len(next) &&
			binary.NativeEndian.Uint64(base[at:]) == binary.NativeEndian.Uint64(next[at:]) {
			at += word
		}
		for at < len(next) && base[at] == next[at] {
			at++
		}
		if at == len(next) {
			return d, true
		}
		start, last := at, at
		for room := limit - len(d); at < len(next) && at-last <= maxGap; at++ {
			if base[at] == next[at] {
				continue
			}
			if last = at; last-start >= room {
				return nil, false
			}
		}
		d = binary.AppendUvarint(d, uint64(start-end))
		d = binary.AppendUvarint(d, uint64(last+1-start))
		d = append(d, next[start:last+1]...)
		at, end = last+1, last+1
		if len(d) > limit {
			return nil, false
		}
	}
}

var errDifference = errors.New("a page diff is damaged")

// apply changes page by a difference.
func apply(page, d []byte) error {
	for at := 0; len(d) > 0; {
		skip, n := binary.Uvarint(d)
		size, m := binary.Uvarint(d[max(n, 0):])
		if n <= 0 || m <= 0 || skip > uint64(len(page)-at) {
			return errDifference
		}
		d, at = d[n+m:], at+int(skip)
		if size > uint64(len(d)) || size > uint64(len(page)-at) {
			return errDifference
		}
		copy(page[at:], d[:size])
		d, at = d[size:], at+int(size)
	}
	return nil
}

// patch fills page with what a base and a difference make.
func patch(page, base, d []byte) error {
	if len(base) != PageSize {
		return errPage
	}
	copy(page, base)
	return apply(page, d)
}

var errPage = errors.New("a page has the wrong size")

var zeros = slices.Repeat([]byte{0}, PageSize)
