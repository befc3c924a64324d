package journal

import (
	"cmp"
	"reflect"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
)

func TestEventInJSONIsReadAsAnArgument(t *testing.T) {
	type quoted struct {
		N int `json:"n,string"`
	}
	for text, want := range map[string]any{`"aGk="`: []byte("hi"), `[1,2]`: [2]byte{1, 2},
		`{"n":"7"}`: quoted{7}, `{"1":"a"}`: map[int]string{1: "a"}, `5.0`: 5, `null`: (*int)(nil),
		`"2030-01-02T03:04:05Z"`: time.Date(2030, 1, 2, 3, 4, 5, 0, time.UTC)} {
		got := reflect.New(reflect.TypeOf(want))
		if err := receive(text, got.Interface()); err != nil ||
			!reflect.DeepEqual(got.Elem().Interface(), want) {
			t.Errorf("%s: %v, %v; want %v", text, got.Elem(), err, want)
		}
	}
	if receive(`"no base64"`, new([]byte)) == nil {
		t.Error("any text fits into bytes")
	}
	preset := struct{ A, B int }{B: 2}
	if err := receive(`{"A":1}`, &preset); err != nil || preset.A != 1 || preset.B != 2 {
		t.Errorf("%+v, %v; want the default of B", preset, err)
	}
}

func receive(text string, into any) error {
	var untyped any
	if err := decodeJSON(text, &untyped); err != nil {
		return err
	}
	stored, err := actor.Marshal(untyped)
	value, _, misfit := Events{First: &Event{stored, text}}.Pick(reflect.TypeOf(into).Elem())
	return cmp.Or(err, misfit, actor.Unmarshal(value, into))
}
