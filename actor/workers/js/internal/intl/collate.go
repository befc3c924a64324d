package intl

import (
	"fmt"
	"regexp"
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

type collatorKey struct {
	collation                   int
	ignoresCase, ignoresAccents bool
}

// collators has a *sync.Pool for each collatorKey. A Collator is not safe for concurrent use, and
// too expensive to make for each comparison of a sort.
var collators sync.Map

func newCollator(k collatorKey) *collate.Collator {
	var options []collate.Option
	if k.ignoresAccents {
		options = append(options, collate.Loose)
	} else if k.ignoresCase {
		options = append(options, collate.IgnoreCase)
	}
	return collate.New(collations()[k.collation], options...)
}

// compare returns -1, 0 or 1, by the Unicode Collation Algorithm.
func compare(a engine.Args) (any, error) {
	key := collatorKey{a.Int(2), a.Text(4) == "accent", a.Text(4) == "base"}
	found, ok := collators.Load(key)
	if !ok {
		found, _ = collators.LoadOrStore(key, new(sync.Pool))
	}
	pool := found.(*sync.Pool)
	c, ok := pool.Get().(*collate.Collator)
	if !ok {
		c = newCollator(key)
	}
	defer pool.Put(c)
	return c.CompareString(prepareText(a.Text(0), a.Bool(3)), prepareText(a.Text(1), a.Bool(3))), nil
}

var digitRun = regexp.MustCompile(`[0-9]+`)

// prepareText makes a text valid. If numeric is set, each number gets its length in front, and so
// sorts by value. The library's own option mishandles zeros: it puts 1.0.5 after 1.1.0.
func prepareText(text string, numeric bool) string {
	text = strings.ToValidUTF8(text, "\ufffd")
	if !numeric {
		return text
	}
	return digitRun.ReplaceAllStringFunc(text, func(digits string) string {
		digits = strings.TrimLeft(digits, "0")
		return fmt.Sprintf("%03d%s", min(len(digits), 999), digits)
	})
}
