package webapi

import (
	"sync"

	"golang.org/x/text/collate"
	"golang.org/x/text/language"

	"github.com/ringfence/ringfence/actor/js/engine"
)

// sensitivities are the values of that option of localeCompare. The first is the default. It also
// stands in for "case", which the library cannot do.
var sensitivities = [...]struct {
	name    string
	options []collate.Option
}{
	{"variant", nil},
	{"base", []collate.Option{collate.Loose}},
	{"accent", []collate.Option{collate.IgnoreCase}},
}

// collators has a pool for each sensitivity, without and with the option numeric. A Collator is not
// safe for concurrent use, and too dear to make for each comparison of a sort.
var collators [len(sensitivities)][2]sync.Pool

// compare returns -1, 0 or 1, by the Unicode Collation Algorithm.
func compare(a engine.Args) (any, error) {
	sensitivity, numeric := 0, 0
	for i, s := range sensitivities {
		if s.name == a.Text(3) {
			sensitivity = i
		}
	}
	if a.Bool(2) {
		numeric = 1
	}
	pool := &collators[sensitivity][numeric]
	c, ok := pool.Get().(*collate.Collator)
	if !ok {
		options := append([]collate.Option{collate.Numeric}[:numeric:numeric],
			sensitivities[sensitivity].options...)
		c = collate.New(language.Und, options...)
	}
	defer pool.Put(c)
	return c.CompareString(wellFormed(a.Text(0)), wellFormed(a.Text(1))), nil
}
