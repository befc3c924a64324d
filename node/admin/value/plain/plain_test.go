package plain

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/ringfence/ringfence/node/admin/value"
)

func encode(t testing.TB, text string) []byte {
	b, err := value.Parse([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func TestGrowthIsBounded(t *testing.T) {
	doubled := fmt.Sprintf(`{"$js":[8,0,[%q]]}`, strings.Repeat("x", 1000))
	for i := range 60 {
		doubled += fmt.Sprintf(`,{"$js":[8,%d,[{"$js":[9,%d]},{"$js":[9,%[2]d]}]]}`, i+1, i)
	}
	for _, text := range []string{"[" + doubled + "]", `{"$js":[10,4294967295]}`} {
		if got, err := JSON(encode(t, text)); got != "null" || !errors.Is(err, errTooLarge) {
			t.Errorf("%.40s: got %.40s, %v", text, got, err)
		}
	}
}

func FuzzJSON(f *testing.F) {
	for kind := 4; kind < 22; kind++ {
		f.Add([]byte{0xc7, 2, extension, 0x91, byte(kind)})
		f.Add([]byte{0xc7, 5, extension, 0x93, byte(kind), 1, 0xa1, 0xff})
	}
	f.Add(encode(f, `{"$js":[8,0,{"$js":[9,0]}]}`))
	f.Add(encode(f, `{"$map":[[[1,"a"],{"$time":"2020-01-01T00:00:00Z"}]]}`))
	f.Fuzz(func(t *testing.T, stored []byte) {
		if got, _ := JSON(stored); !json.Valid([]byte(got)) || !utf8.ValidString(got) {
			t.Errorf("%x: %.200q is not JSON", stored, got)
		}
	})
}
