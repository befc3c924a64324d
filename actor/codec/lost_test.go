package codec

import (
	"slices"
	"testing"
	"time"
)

func TestLostFields(t *testing.T) {
	type Base struct{ ID int }
	type order struct {
		Base
		Cents int `msgpack:",alias:Price"`
		At    time.Time
		Next  *order
	}
	type m = map[string]any
	at := time.Unix(1, 0).In(time.FixedZone("", 3600))
	for _, c := range []struct {
		stored any
		want   []Lost
	}{
		{m{"id": 1, "Amount": 9}, []Lost{{"Amount", "Cents"}}},
		{m{"Base": m{"ID": 1}, "Amount": 9}, []Lost{{"Amount", "Cents"}}},
		{m{"Next": m{"Number": 9}}, []Lost{{"Number", "ID"}}},
		{m{"ID": 1, "Price": 0, "At": at, "Amount": 9}, []Lost{{"Amount", ""}}},
		{m{"Note": "x", "Other": m{"X": true}, "Next": nil}, []Lost{{"Note", ""}, {"Other", ""}}},
		{struct{ When time.Time }{at}, []Lost{{"When", "At"}}},
		{m{"Amount": 0, "List": []int{}, "Nil": nil}, nil},
	} {
		b, _ := Marshal(c.stored)
		if got, err := UnmarshalLost(b, new(order)); err != nil || !slices.Equal(got, c.want) {
			t.Errorf("%v: %v, %v; want %v", c.stored, got, err, c.want)
		}
	}
}
