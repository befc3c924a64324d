package runcheck

import (
	"regexp"
	"strings"
)

// nameChanges compares the names that two bundles give to step.do. It judges the runs that no
// replay has covered. It reads only the text, so it cannot tell which workflow a step belongs to.
type nameChanges struct {
	before, after string         // the bundles
	old, next     map[string]int // see countNames
	isIndirect    bool           // the old bundle takes some step's name from a variable
	lost          map[string]bool
	suspects      map[string]bool // results of mayRepeat
}

const (
	quotedText     = `"(?:[^"\\\n]|\\.)*"|'(?:[^'\\\n]|\\.)*'`
	templateText   = "`(?:[^`\\\\]|\\\\.)*`"
	identifierText = `[A-Za-z_$][\w$]*`

	maxNameBytes = 1000 // of the expression for a name
)

var (
	tokenPattern = regexp.MustCompile(quotedText + "|" + templateText + `|/\*.*?\*/|` +
		identifierText + `|\S`)
	plainPattern    = regexp.MustCompile(`^"[^"\\]*"$`)
	variablePattern = regexp.MustCompile(`^[\w$.]+$`)
	// wrappedPattern finds a name before a callback, as in retry(step, "charge", async () => …).
	// A text that begins with a slash is a route.
	wrappedPattern = regexp.MustCompile(`("[^"/\\\n][^"\\\n]*"), ?(?:async\b|\(\) ?=>)`)
	slotPattern    = regexp.MustCompile(`\$\{[^}]*\}`)
	wordPattern    = regexp.MustCompile(identifierText)
)

func compareNames(before, after string) *nameChanges {
	c := &nameChanges{before: before, after: after, old: countNames(before),
		next: countNames(after), lost: map[string]bool{}, suspects: map[string]bool{}}
	for name, count := range c.old {
		c.isIndirect = c.isIndirect || variablePattern.MatchString(name)
		if c.next[name] < count {
			c.lost[name] = true
		}
	}

	if c.isIndirect {
		for _, m := range wrappedPattern.FindAllStringSubmatch(before, -1) {
			if !strings.Contains(after, m[1]) {
				c.lost[m[1]] = true
			}
		}
	}
	return c
}

// hasLost reports whether the new bundle lacks a step of the old one, which any run may have
// finished.
func (c *nameChanges) hasLost() bool { return len(c.lost) > 0 }

// mayRepeat reports whether the changes concern a step that a run has finished.
func (c *nameChanges) mayRepeat(label string) bool {
	if _, ok := c.suspects[label]; !ok {
		c.suspects[label] = c.concerns(`"` + label + `"`)
	}
	return c.suspects[label]
}

func (c *nameChanges) concerns(name string) bool {
	if c.old[name] > 0 {
		return c.next[name] != c.old[name] // a second step of that name may take its result
	}
	for lost := range c.lost {
		if lost == name || !plainPattern.MatchString(lost) {
			return true
		}
	}
	return c.isIndirect && strings.Count(c.after, name) < strings.Count(c.before, name)
}

// countNames counts the first arguments of the calls of a method "do".
func countNames(code string) map[string]int {
	counts := map[string]int{}
	for _, rest := range strings.Split(code, ".do(")[1:] {
		tokens := firstArgument(rest[:min(len(rest), maxNameBytes)])
		if value := constantValue(code, tokens); value != "" {
			tokens = []string{value}
		}

		var name strings.Builder
		for _, token := range tokens {
			name.WriteString(normalizeToken(token))
		}
		if name.Len() > 0 {
			counts[name.String()]++
		}
	}
	return counts
}

// firstArgument returns the tokens of the first argument in text, or nil if no second one follows,
// because step.do takes a callback.
func firstArgument(text string) (tokens []string) {
	depth := 0
	for _, token := range tokenPattern.FindAllString(text, -1) {
		switch {
		case strings.HasPrefix(token, "/*"):
			continue
		case token == "," && depth == 0:
			return tokens
		case strings.Contains("([{", token):
			depth++
		case strings.Contains(")]}", token):
			depth--
		}
		if depth < 0 {
			break
		}
		tokens = append(tokens, token)
	}
	return nil
}

// constantValue returns the literal that CHARGE or Steps.charge stands for, or "" unless code
// defines it exactly once.
func constantValue(code string, tokens []string) string {
	path := strings.Join(tokens, "")
	if !variablePattern.MatchString(path) {
		return ""
	}
	leads := []string{"var " + path + " = ", "let " + path + " = ", "const " + path + " = "}
	if len(tokens) > 1 {
		if path[0] < 'A' || path[0] > 'Z' {
			return ""
		}
		leads = []string{" " + tokens[len(tokens)-1] + ": "}
	}

	var values []string
	for _, lead := range leads {
		for _, rest := range strings.Split(code, lead+`"`)[1:] {
			value, _, _ := strings.Cut(rest, `"`)
			values = append(values, value)
		}
	}
	if len(values) != 1 {
		return ""
	}
	return `"` + values[0] + `"`
}

// normalizeToken hides what a bundler changes by itself: quotes, and the names of variables, which
// it numbers or shortens.
func normalizeToken(token string) string {
	switch {
	case token[0] == '`' && slotPattern.MatchString(token):
		return slotPattern.ReplaceAllStringFunc(token, func(slot string) string {
			return "$" + wordPattern.ReplaceAllStringFunc(slot[1:], normalizeToken)
		})
	case len(token) > 1 && strings.Contains("\"'`", token[:1]):
		return `"` + token[1:len(token)-1] + `"`
	case !wordPattern.MatchString(token):
		return token
	}
	if word := strings.TrimRight(token, "0123456789"); len(word) > 2 {
		return word
	}
	return "_"
}
