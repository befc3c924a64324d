package rules

import (
	"iter"
	"slices"
	"strings"
)

// Header has names and values on alternate lines, as they cross from JavaScript. An entry keeps
// them so, because a map would be larger than most bodies.
type Header string

func (h Header) fields() iter.Seq2[string, string] {
	return func(yield func(name, value string) bool) {
		for rest := string(h); rest != ""; {
			var name, value string
			name, rest, _ = strings.Cut(rest, "\n")
			value, rest, _ = strings.Cut(rest, "\n")
			if name != "" && !yield(strings.ToLower(name), value) {
				return
			}
		}
	}
}

// Get returns all values of a name in lower case, joined by commas.
func (h Header) Get(name string) string {
	value, _ := h.lookup(name)
	return value
}

func (h Header) has(name string) bool {
	_, found := h.lookup(name)
	return found
}

func (h Header) lookup(name string) (joined string, found bool) {
	var values []string
	for other, value := range h.fields() {
		if other == name {
			values = append(values, value)
		}
	}
	return strings.Join(values, ", "), values != nil
}

// with adds a name that h does not have.
func (h Header) with(name, value string) Header {
	if h == "" {
		return Header(name + "\n" + value)
	}
	return h + Header("\n"+name+"\n"+value)
}

func (h Header) without(names ...string) Header {
	var kept []string
	for name, value := range h.fields() {
		if !slices.Contains(names, name) {
			kept = append(kept, name, value)
		}
	}
	return Header(strings.Join(kept, "\n"))
}

// splitList returns the items of a list. A comma within double quotes separates nothing.
func splitList(list string) (items []string) {
	start, quoted := 0, false
	for i := 0; i <= len(list); i++ {
		switch {
		case i == len(list) || list[i] == ',' && !quoted:
			if item := strings.TrimSpace(list[start:i]); item != "" {
				items = append(items, item)
			}
			start = i + 1
		case list[i] == '"':
			quoted = !quoted
		}
	}
	return items
}
