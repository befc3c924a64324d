package intl

import (
	"strings"

	"golang.org/x/text/currency"
	"golang.org/x/text/feature/plural"
	"golang.org/x/text/language"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
)

// parseLocale returns the tag under which the library has a locale's data.
func parseLocale(name string) language.Tag {
	if name == "no" || strings.HasPrefix(name, "no-") {
		name = "nb" + name[2:]
	}
	return language.Make(name)
}

// countCurrencyDigits returns a currency's number of fraction digits.
func countCurrencyDigits(a engine.Args) (any, error) {
	unit, err := currency.ParseISO(a.Text(0))
	if err != nil {
		return 2, nil
	}
	digits, _ := currency.Standard.Rounding(unit)
	return digits, nil
}

var pluralNames = [...]string{plural.Other: "other", plural.Zero: "zero", plural.One: "one",
	plural.Two: "two", plural.Few: "few", plural.Many: "many"}

func selectPlural(a engine.Args) (any, error) {
	rules, whole, fraction := plural.Cardinal, a.Text(2), a.Text(3)
	if a.Bool(1) {
		rules = plural.Ordinal
	}
	digits := []byte(whole + fraction)
	for i := range digits {
		digits[i] = (digits[i] - '0') % 10
	}
	tag := parseLocale(a.Text(0))
	form := rules.MatchDigits(tag, digits, len(whole), len(fraction))
	if rules == plural.Cardinal {
		base, _ := tag.Base()
		form = updatePlural(form, base.String(), whole, fraction)
	}
	return pluralNames[form], nil
}

// updatePlural applies the cardinal rules that have changed since the data of x/text.
func updatePlural(form plural.Form, language, whole, fraction string) plural.Form {
	switch language {
	case "ca", "es", "fr", "it", "pt":
		if fraction == "" && strings.HasSuffix(strings.TrimLeft(whole, "0"), "000000") {
			return plural.Many
		}
	case "mr":
		if strings.Trim(whole, "0") == "" {
			return plural.Other
		}
	case "he":
		if fraction != "" && strings.Trim(whole, "0") == "" {
			return plural.One
		}
		if form == plural.Many {
			return plural.Other
		}
	}
	return form
}
