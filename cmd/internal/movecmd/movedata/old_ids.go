package movedata

import (
	"slices"
	"strings"
)

// idDigits is the length of Cloudflare's IDs, and the least of Ringfence's.
const idDigits = 64

// IDSet finds the IDs of objects within texts.
type IDSet map[string]bool

// Add adds an ID.
func (s IDSet) Add(id string) { s[strings.ToLower(id[:min(len(id), idDigits)])] = true }

// OccursIn reports whether a text has one of the IDs, in either case, and even among other digits.
func (s IDSet) OccursIn(text string) bool {
	if len(text) < idDigits {
		return false
	}

	text = strings.ToLower(text)
	digits := 0
	for i := range len(text) {
		if c := text[i]; (c < '0' || c > '9') && (c < 'a' || c > 'f') {
			digits = 0
			continue
		}
		digits++
		if digits >= idDigits && s[text[i+1-idDigits:i+1]] {
			return true
		}
	}
	return false
}

// SearchIDs returns the keys that have one of the IDs, and counts such rows and values.
func (d Download) SearchIDs(ids IDSet) (keys []string, rows int, _ error) {
	hasID := func(v any) bool {
		c, err := parseCell(v)
		return err == nil && ids.OccursIn(string(c.bytes))
	}

	for c, err := range d.contents() {
		if err != nil {
			return nil, 0, err
		}
		for _, e := range c.Keys {
			if ids.OccursIn(e.Key) {
				keys = append(keys, e.Key)
			}
			if ids.OccursIn(string(e.Value)) {
				rows++
			}
		}
		for _, table := range c.Tables {
			for _, row := range table.Rows {
				if slices.ContainsFunc(row, hasID) {
					rows++
				}
			}
		}
	}
	return keys, rows, nil
}
