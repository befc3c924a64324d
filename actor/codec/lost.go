package codec

import (
	"cmp"
	"reflect"
	"slices"
	"strings"
)

// Lost is an encoded field that is not empty, and has no place in its struct.
type Lost struct {
	Field string
	// Fits is a field of the same struct that got no value, and could hold this one. It is empty
	// if there is none.
	Fits string
}

// maxLost bounds the lost fields of one value. It does not hide the first that fits another.
const maxLost = 16

// UnmarshalLost is Unmarshal, and also returns the fields that it has skipped, at any depth.
func UnmarshalLost(b []byte, into any) (lost []Lost, err error) {
	found := findings{watch: true}
	if !readInto(b, into) {
		err = unmarshal(b, into, &found)
	}
	return found.lost, err
}

// noteLost looks again at the n entries of a map that were decoded into a t without an error.
func (d *decoder) noteLost(s *shape, t reflect.Type, entries []byte, n int) {
	type entry struct{ name, value []byte }
	var skipped []entry
	missing := slices.Clone(s.fields)
	for again := (decoder{b: entries, texts: d.texts}); n > 0; n-- {
		name, _ := again.key()
		if again.offsetEntry() {
			continue
		}
		value, _ := again.raw()
		if f := cmp.Or(s.names[string(name)], s.folded[strings.ToLower(string(name))]); f != nil {
			missing = slices.DeleteFunc(missing, f.overlaps)
		} else if !isEmptyValue(value) {
			skipped = append(skipped, entry{name, value})
		}
	}
	for _, e := range skipped {
		l := Lost{Field: string(e.name)}
		if i := slices.IndexFunc(missing, func(f *field) bool { return f.fits(t, e.value) }); i >= 0 {
			l.Fits = missing[i].name
		}
		if (len(d.lost) < maxLost || len(d.lost) == maxLost && l.Fits != "") &&
			!slices.Contains(d.lost, l) {
			d.lost = append(d.lost, l)
		}
	}
}

// overlaps reports whether f and g are the same field, or one is embedded in the other.
func (f *field) overlaps(g *field) bool {
	n := min(len(f.index), len(g.index))
	return slices.Equal(f.index[:n], g.index[:n])
}

// fits reports whether decoding value would change this field of an empty t.
func (f *field) fits(t reflect.Type, value []byte) (yes bool) {
	defer func() { _ = recover() }() // a type's own decoder does not expect another field's value
	v := reflect.New(t).Elem()
	return f.decodeIn(&decoder{b: value}, v) == nil && !v.IsZero()
}

func isEmptyValue(value []byte) bool {
	x, err := (&decoder{b: value}).any()
	if err != nil || x == nil {
		return err == nil
	}
	v := reflect.ValueOf(x)
	return v.IsZero() || (v.Kind() == reflect.Map || v.Kind() == reflect.Slice) && v.Len() == 0
}
