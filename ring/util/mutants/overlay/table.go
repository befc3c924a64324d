package main

import (
	"fmt"
	"go/token"
	"strings"
)

// A mutant is an entry of a table. Package mutants describes the format.
type mutant struct {
	name         string
	replacements []replacement
	declarations string
}

type replacement struct {
	function string // "Name", or "Type.Name" for a method
	text     string
	weakened string
}

func parseTable(table string) ([]mutant, error) {
	var all []mutant
	for i, line := range strings.Split(table, "\n") {
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			continue
		}

		word, rest, _ := strings.Cut(line, " ")
		switch {
		case word == "mutant" && token.IsIdentifier(rest):
			all = append(all, mutant{name: rest})
		case len(all) == 0 || !all[len(all)-1].add(word, rest):
			return nil, fmt.Errorf("line %d: unexpected %q", i+1, line)
		}
	}

	for _, m := range all {
		if len(m.replacements) == 0 {
			return nil, fmt.Errorf("mutant %s has no replacement", m.name)
		}
	}
	return all, nil
}

// add adds a line of the table to m, and reports whether such a line may follow there.
func (m *mutant) add(word, rest string) bool {
	last := len(m.replacements) - 1
	switch {
	case word == "func":
		m.replacements = append(m.replacements, replacement{function: rest})
	case word == ">":
		m.declarations += rest + "\n"
	case word == "-" && last >= 0 && m.replacements[last].weakened == "":
		m.replacements[last].text += rest + "\n"
	case word == "+" && last >= 0:
		m.replacements[last].weakened += rest + "\n"
	default:
		return false
	}
	return true
}
