package codec

import (
	"math/big"
	"net/netip"
	"strings"
	"testing"
	"time"
)

func TestErrorInJSONNamesItsField(t *testing.T) {
	type part struct {
		At    *time.Time
		Data  []byte
		Addr  netip.Addr
		Sum   big.Int
		ID    int64 `json:"id,string"`
		ByID  map[int]string
		Price map[string]float64
		N     int
	}
	for text, want := range map[string]string{
		`{"n":5.0,"at":"31.5.2026"}`: `[1].at: cannot use "31.5.2026" as time.Time: want a time such as "2026-`,
		`{"at":5}`:                   `[1].at: cannot use 5 as time.Time: want a time such as`,
		`{"data":"ü"}`:               `[1].data: cannot use "ü" as []uint8: want base64`,
		`{"addr":"nowhere"}`:         `[1].addr: ParseAddr("nowhere")`,
		`{"addr":5}`:                 `netip.Addr: want text in double quotes`,
		`{"sum":"x"}`:                `[1].sum: math/big`,
		`{"id":5}`:                   `[1].id: 5 does not fit: want the value within double quotes`,
		`{"byID":{"x":"a"}}`:         `cannot use the name "x" as int (at [1].byID)`,
		`{"price":{"tea":"1"}}`:      `[1].price.tea`,
	} {
		err := UnmarshalJSON([]byte(`[{"other":1},`+text+`]`), new([]part))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", text, err, want)
		}
	}
}

// Each level reads its part of the text again, so the search for the field must end early.
func TestSearchForFieldIsBounded(t *testing.T) {
	type link struct {
		Next *link
		At   time.Time
	}
	text := strings.Repeat(`{"Next":`, 5000) + `{"At":"x"}` + strings.Repeat("}", 5000)
	if err := UnmarshalJSON([]byte(text), new(link)); err == nil || len(err.Error()) > 1000 {
		t.Errorf("%.2000v", err)
	}
}
