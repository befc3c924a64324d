package intl

import (
	"cmp"
	"slices"
	"strings"
	"sync"

	"golang.org/x/text/collate"
	"golang.org/x/text/language"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
)

// collations are the locales that have an order of their own. The first is the root.
var collations = sync.OnceValue(collate.Supported)

// findCollation returns the index in collations for a locale and a kind of order, such as phonebk.
func findCollation(a engine.Args) (any, error) {
	tag := parseLocale(a.Text(0))
	base, _ := tag.Base()
	if name := base.String(); name == "nb" || name == "nn" {
		tag = language.Danish // the library lacks their order, which has the same letters after z
	}

	names := []string{base.String() + "-u-co-" + a.Text(1)}
	for ; !tag.IsRoot(); tag = tag.Parent() {
		names = append(names, tag.String())
	}
	for _, name := range names {
		matches := func(t language.Tag) bool { return t.String() == name }
		if i := slices.IndexFunc(collations(), matches); i >= 0 {
			return i, nil
		}
	}
	return 0, nil
}

// levels are the options for each sensitivity of Intl.Collator that the library has.
var levels = [...][]collate.Option{nil, {collate.IgnoreCase}, {collate.Loose}}

// collators has a pool for each collation and level. A Collator is not safe for concurrent use, and
// too expensive to make for each comparison of a sort.
var collators = sync.OnceValue(func() [][len(levels)]sync.Pool {
	return make([][len(levels)]sync.Pool, len(collations()))
})

// compare returns -1, 0 or 1, by the Unicode Collation Algorithm.
func compare(a engine.Args) (any, error) {
	collation, numeric, level := a.Int(2), a.Bool(3), 0
	switch a.Text(4) {
	case "accent":
		level = 1
	case "base":
		level = 2
	}

	if isRoot := collation == 0 || collations()[collation] == language.English; isRoot && !numeric {
		if order := compareStarts(a.Text(0), a.Text(1)); order != 0 {
			return order, nil
		}
	}

	pool := &collators()[collation][level]
	c, ok := pool.Get().(*collate.Collator)
	if !ok {
		c = collate.New(collations()[collation], levels[level]...)
	}
	defer pool.Put(c)
	return c.CompareString(prepareText(a.Text(0), numeric), prepareText(a.Text(1), numeric)), nil
}

// rootRanks has the place of each printable character of ASCII in the root's order, without regard
// to case. It has 0 for other bytes.
var rootRanks = sync.OnceValue(func() *[256]byte {
	var ranks [256]byte
	c := collate.New(collations()[0], collate.Loose)
	for a := ' '; a <= '~'; a++ {
		ranks[a] = 1
		for b := ' '; b <= '~'; b++ {
			if c.CompareString(string(b), string(a)) < 0 {
				ranks[a]++
			}
		}
	}
	return &ranks
})

// compareStarts orders two texts as the root does, if they differ in more than case within their
// leading printable ASCII. Nothing that follows can outweigh that. Otherwise it returns 0.
func compareStarts(a, b string) int {
	ranks := rootRanks()
	for i := range min(len(a), len(b)) {
		if x, y := ranks[a[i]], ranks[b[i]]; x == 0 || y == 0 {
			break
		} else if x != y {
			return cmp.Compare(x, y)
		}
	}
	return 0
}

// prepareText makes a text valid. If numeric is set, each number gets its length in front, and so
// sorts by value. The library's own option mishandles zeros: it puts 1.0.5 after 1.1.0.
func prepareText(text string, numeric bool) string {
	text = strings.ToValidUTF8(text, "\ufffd")
	if !numeric {
		return text
	}

	const digits = "0123456789"
	b := make([]byte, 0, 64)
	for {
		start := strings.IndexAny(text, digits)
		if start < 0 {
			return string(append(b, text...))
		}
		b = append(b, text[:start]...)
		number := strings.TrimLeft(text[start:], "0")
		text = strings.TrimLeft(number, digits)
		number = number[:len(number)-len(text)]
		n := min(len(number), 999)
		b = append(b, digits[n/100], digits[n/10%10], digits[n%10])
		b = append(b, number...)
	}
}
