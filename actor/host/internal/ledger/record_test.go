package ledger

import (
	"reflect"
	"testing"
)

// A record of a later version has more fields, and one of an earlier version has fewer.
func TestRecordsOfOtherVersionsAreRead(t *testing.T) {
	r := Record{State: Answered, Seq: 9, At: 1_700_000_000_000, Method: "Add",
		Arg: []byte{1, 2}, Encoding: 1, Value: []byte{5}}
	b := r.Encode()
	if b[0] != 0x9d {
		t.Fatalf("a record begins with %#x, and not as an array of 13", b[0])
	}
	later := append(append([]byte{0x9f}, b[1:]...), 0xc3, 0xa1, 'x')
	earlier := append([]byte{0x97}, b[1:len(b)-6]...) // all fields up to Value
	for name, b := range map[string][]byte{"later": later, "earlier": earlier} {
		var got Record
		if err := got.Decode(b); err != nil || !reflect.DeepEqual(got, r) {
			t.Errorf("%s: %+v, %v; want %+v", name, got, err, r)
		}
	}
}
