package dotenv

import (
	"regexp"
	"strings"
)

// Variable is one assignment.
type Variable struct{ Name, Value string }

// In JavaScript, \s also matches no-break spaces and the byte-order mark.
var assignment = regexp.MustCompile(strings.ReplaceAll(
	`(?m)^\s*(?:export\s+)?([\w.-]+)(?:\s*=\s*?|:\s+?)(\s*'(?:\\'|[^'])*'|\s*"(?:\\"|[^"])*"|\s*`+
		"`(?:\\\\`|[^`])*`"+`|[^#\n]+)?\s*(?:#.*)?$`, `\s`, `[\s\p{Zs}\x{feff}]`))

// Parse returns the assignments in order, and the numbers of the lines that are neither
// assignments nor comments.
func Parse(text string) (all []Variable, skipped []int) {
	text = strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(text)
	at, number := 0, 1
	skipTo := func(end int) {
		for line := range strings.Lines(text[at:end]) {
			if s := strings.TrimSpace(line); s != "" && s[0] != '#' {
				skipped = append(skipped, number)
			}
			number++
		}
	}
	for _, m := range assignment.FindAllStringSubmatchIndex(text, -1) {
		skipTo(m[0])
		at, number = m[1], number+strings.Count(text[m[0]:m[1]], "\n")
		v := Variable{Name: text[m[2]:m[3]]}
		if m[4] >= 0 {
			v.Value = unquote(strings.TrimSpace(text[m[4]:m[5]]))
		}
		all = append(all, v)
	}
	skipTo(len(text))
	return all, skipped
}

func unquote(v string) string {
	if len(v) < 2 || v[0] != v[len(v)-1] || !strings.ContainsAny(v[:1], "'\"`") {
		return v
	}
	if v[0] == '"' {
		v = strings.NewReplacer(`\n`, "\n", `\r`, "\r").Replace(v)
	}
	return v[1 : len(v)-1]
}

// Collect returns the last value of each name, without expanding it.
func Collect(all []Variable) map[string]string {
	values := map[string]string{}
	for _, v := range all {
		values[v.Name] = v.Value
	}
	return values
}
