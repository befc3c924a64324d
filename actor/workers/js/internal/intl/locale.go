package intl

import (
	"golang.org/x/text/language"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
)

// guessSubtags returns the likely language, script and region of a locale, or an empty list.
func guessSubtags(a engine.Args) (any, error) {
	tag, err := language.Parse(a.Text(0))
	base, _ := tag.Base()
	script, scriptKnown := tag.Script()
	region, regionKnown := tag.Region()
	if err != nil || scriptKnown == language.No || regionKnown == language.No {
		return []any{}, nil
	}
	return []any{base.String(), script.String(), region.String()}, nil
}
