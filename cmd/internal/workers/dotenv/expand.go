package dotenv

import (
	"maps"
	"regexp"
	"strings"
)

// maxExpanded bounds the text that references add, because each variable can double it.
const maxExpanded = 4 << 20

var (
	token    = regexp.MustCompile(`\\\$|\$\{|\$[A-Za-z_]\w*|[^\\$}]+|.`)
	operator = regexp.MustCompile(`:?[-+]`)
)

type expander struct {
	values map[string]string // the outer variables, and those that are expanded so far
	added  int
}

// Expand returns the variables of all and outer, with $NAME, ${NAME}, ${NAME:-DEFAULT} and
// ${NAME:+TEXT} replaced in the former. A value of outer wins unless it is empty. As in Wrangler, a
// variable counts as unset until its first assignment.
func Expand(all []Variable, outer map[string]string) map[string]string {
	e := expander{values: map[string]string{}}
	maps.Copy(e.values, outer)

	pending := Collect(all)
	for _, v := range all {
		if text, isFirst := pending[v.Name]; isFirst && outer[v.Name] == "" {
			e.values[v.Name] = e.expand(text)
		}
		delete(pending, v.Name)
	}
	return e.values
}

func (e *expander) expand(text string) string {
	var out []byte
	var open []int // the offsets in out of each unclosed ${
	for _, t := range token.FindAllString(text, -1) {
		switch last := len(open) - 1; {
		case t == `\$`:
			t = "$"
		case t == "${":
			open = append(open, len(out))
		case t == "}" && last >= 0:
			if inner := string(out[open[last]+2:]); inner != "" {
				out, t = out[:open[last]], e.expandReference(inner)
			}
			open = open[:last]
		case len(t) > 1 && t[0] == '$':
			t = e.expandReference(t[1:])
		}
		out = append(out, t...)
	}
	return string(out)
}

// expandReference returns the value of ${ref}.
func (e *expander) expandReference(ref string) string {
	value := e.values[ref]
	if op := operator.FindString(ref); op != "" {
		name, text, _ := strings.Cut(ref, op)
		value = e.values[name]
		if strings.HasSuffix(op, "+") == (value != "") {
			value = text
		}
	}

	if e.added += len(value); e.added > maxExpanded {
		return ""
	}
	return value
}
