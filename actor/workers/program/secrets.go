package program

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"
)

// Shorter values, and shorter lines of a value, are part of any text.
const shortestSecret, shortestLine = 4, 16

// Redactor returns a Replacer that puts the names of secrets in the place of their values. It also
// finds a value in quotes, and each line of one: the console prints the lines of a key apart.
func Redactor(secrets map[string]string) *strings.Replacer {
	names := map[string]string{} // by the text to replace
	for _, name := range slices.Sorted(maps.Keys(secrets)) {
		add := func(text string, shortest int) {
			if text = strings.TrimSpace(text); len(text) >= shortest {
				names[text], names[inJSON(text)], names[inQuotes.Replace(text)] = name, name, name
			}
		}
		add(secrets[name], shortestSecret)
		for line := range strings.Lines(secrets[name]) {
			add(line, shortestLine)
		}
	}
	// The longest goes first, or the rest of a secret that begins with another would stay.
	longest := func(a, b string) int { return cmp.Compare(len(b), len(a)) }
	var pairs []string
	for _, text := range slices.SortedFunc(maps.Keys(names), longest) {
		pairs = append(pairs, text, "[secret "+names[text]+"]")
	}
	return strings.NewReplacer(pairs...)
}

// inQuotes escapes text as the console does within an object.
var inQuotes = strings.NewReplacer(`\`, `\\`, "\n", `\n`, "\r", `\r`, "\t", `\t`)

// inJSON returns text as JSON.stringify writes it, without the quotes.
func inJSON(text string) string {
	var b strings.Builder
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	_ = e.Encode(text) // a string cannot fail
	return b.String()[1 : b.Len()-2]
}
