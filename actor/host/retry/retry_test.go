package retry

import (
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/ringfence/ringfence/ring/util/decode"
)

func TestDelays(t *testing.T) {
	for tries, want := range map[int]int64{1: 1e3, 2: 2e3, 9: 256e3, 10: 300e3, 1e6: 300e3} {
		least, most := Delay(tries, 0), Delay(tries, 0.9999)
		if least != want || most <= want || most > want+want/4 {
			t.Errorf("after %d tries: %d to %d ms; want %d, and up to a quarter more", tries, least,
				most, want)
		}
	}
}

func TestFailureIsStored(t *testing.T) {
	f := Failure{}.After(10, "first", 0).After(2000, strings.Repeat("é", maxText), 0)
	if f.Tries != 2 || f.Since != 10 || f.Retry != 4000 || len(f.Error) > maxText ||
		!utf8.ValidString(f.Error) {
		t.Errorf("after two tries: %+v", f)
	}
	d := decode.Reader{Rest: f.Append(nil)}
	if got := Read(&d); got != f || d.End("it") != nil {
		t.Errorf("it comes back as %+v, %v", got, d.Err)
	}
}
