package intl

import (
	"math/rand/v2"
	"testing"

	"golang.org/x/text/collate"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
)

func TestCompareAgreesWithTheLibrary(t *testing.T) {
	// Marks, ignored characters and the parts of contractions are frequent, and so are ties.
	frequent := []rune("aAlLchCH1 \x00\t\x7f\u00ad\u00b7\u0387\u0301\u0308\u0338éß<=")
	random := rand.New(rand.NewPCG(1, 2))
	makeText := func() string {
		text := make([]rune, random.IntN(4))
		for i := range text {
			text[i] = frequent[random.IntN(len(frequent))]
			if random.IntN(3) == 0 {
				text[i] = random.Int32N(128)
			}
		}
		return string(text)
	}

	for _, locale := range []string{"und", "en", "cs"} {
		found, _ := findCollation(engine.Args{locale, ""})
		for level, sensitivity := range []string{"variant", "accent", "base"} {
			library := collate.New(collations()[found.(int)], levels[level]...)
			for range 20_000 {
				start := makeText()
				a, b := start+makeText(), start+makeText()
				got, _ := compare(engine.Args{a, b, float64(found.(int)), false, sensitivity})
				if want := library.CompareString(a, b); got != want {
					t.Fatalf("%s, %s: compare(%q, %q) = %v, want %d",
						locale, sensitivity, a, b, got, want)
				}
			}
		}
	}
}
