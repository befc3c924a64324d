package intl

import (
	"strings"

	"golang.org/x/text/currency"
	"golang.org/x/text/feature/plural"
	"golang.org/x/text/language"
	"golang.org/x/text/message"
	"golang.org/x/text/number"

	"github.com/ringfence/ringfence/actor/js/engine"
)

// parseLocale returns the tag under which the library has a locale's data.
func parseLocale(name string) language.Tag {
	if name == "no" || strings.HasPrefix(name, "no-") {
		name = "nb" + name[2:]
	}
	return language.Make(name)
}

// sampleNumbers formats numbers from which JavaScript reads a locale's digits, separators and
// signs. The library exports none of them, and rounds differently than Intl.
func sampleNumbers(a engine.Args) (any, error) {
	p := message.NewPrinter(parseLocale(a.Text(0)))
	return []any{p.Sprint(number.Decimal(-1234567890.5)), p.Sprint(number.Percent(0.01))}, nil
}

// findCurrency returns a currency's symbol, its narrow symbol, and its number of fraction digits.
func findCurrency(a engine.Args) (any, error) {
	unit, err := currency.ParseISO(a.Text(1))
	if err != nil {
		return []any{a.Text(1), a.Text(1), 2}, nil
	}
	p := message.NewPrinter(parseLocale(a.Text(0)))
	digits, _ := currency.Standard.Rounding(unit)
	return []any{p.Sprint(currency.Symbol(unit)), p.Sprint(currency.NarrowSymbol(unit)), digits}, nil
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
	form := rules.MatchDigits(parseLocale(a.Text(0)), digits, len(whole), len(fraction))
	return pluralNames[form], nil
}
