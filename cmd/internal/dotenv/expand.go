package dotenv

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// maxExpanded bounds the text that references add, because each variable can double it.
const maxExpanded = 4 << 20

var (
	token    = regexp.MustCompile(`\\\$|\$\{|\$[A-Za-z_]\w*|[^\\$}]+|.`)
	operator = regexp.MustCompile(`:?[-+]`)
)

type expander struct {
	raw, done, outer map[string]string
	order            map[string]int // of each name's first assignment
	added            int
}

// Expand returns the variables of all and outer, with $NAME, ${NAME}, ${NAME:-DEFAULT} and
// ${NAME:+TEXT} replaced in the former. A value of outer wins unless it is empty.
func Expand(all []Variable, outer map[string]string) map[string]string {
	e := expander{raw: Collect(all), done: map[string]string{}, outer: outer,
		order: map[string]int{}}
	for i, v := range slices.Backward(all) {
		e.order[v.Name] = i
	}
	values := map[string]string{}
	maps.Copy(values, outer)
	for _, v := range all {
		values[v.Name] = e.expandVariable(v.Name)
	}
	return values
}

func (e *expander) expandVariable(name string) string {
	if value, begun := e.done[name]; begun || e.outer[name] != "" {
		return cmp.Or(e.outer[name], value)
	}
	e.done[name] = "" // for a variable that refers to itself
	var out []byte
	var open []int // the offsets in out of each unclosed ${
	for _, t := range token.FindAllString(e.raw[name], -1) {
		switch last := len(open) - 1; {
		case t == `\$`:
			t = "$"
		case t == "${":
			open = append(open, len(out))
		case t == "}" && last >= 0:
			if inner := string(out[open[last]+2:]); inner != "" {
				out, t = out[:open[last]], e.expandReference(inner, name)
			}
			open = open[:last]
		case len(t) > 1 && t[0] == '$':
			t = e.expandReference(t[1:], name)
		}
		out = append(out, t...)
	}
	e.done[name] = string(out)
	return e.done[name]
}

// expandReference returns the value of ${ref} within the variable user.
//
// In Wrangler a later variable counts as unset. That decides between the alternatives here too.
// A plain reference to one gets its value, because projects written for 0.2.0 may rely on that.
func (e *expander) expandReference(ref, user string) (value string) {
	if op := operator.FindString(ref); op == "" {
		value = e.expandVariable(ref)
	} else {
		name, text, _ := strings.Cut(ref, op)
		value = e.outer[name]
		if e.order[name] < e.order[user] {
			value = e.expandVariable(name)
		}
		if strings.HasSuffix(op, "+") == (value != "") {
			value = text
		}
	}
	if e.added += len(value); e.added > maxExpanded {
		return ""
	}
	return value
}
