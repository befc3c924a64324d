package wrangler

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/pelletier/go-toml/v2"
	"github.com/pelletier/go-toml/v2/unstable"
)

func (d *document) parseTOML() {
	parsed := map[string]any{}
	if err := toml.Unmarshal(d.text, &parsed); err != nil {
		at := 0
		if e, ok := errors.AsType[*toml.DecodeError](err); ok {
			at = d.offset(e.Position())
		}
		d.failSyntax(at, "TOML", strings.TrimPrefix(err.Error(), "toml: "))
		return
	}
	d.root = d.fromTOML(parsed, "", 0, findPlaces(d.text))
}

func (d *document) fromTOML(t any, path string, at int, all places) *value {
	if own, ok := all[path]; ok {
		at = own
	}
	v := &value{doc: d, path: path, at: at, is: t}
	switch t := t.(type) {
	case map[string]any:
		members := table{}
		for _, key := range slices.Sorted(maps.Keys(t)) {
			m := d.fromTOML(t[key], join(path, key), at, all)
			m.key = key
			members = append(members, m)
		}
		slices.SortStableFunc(members, func(a, b *value) int { return cmp.Compare(a.at, b.at) })
		v.is = members
	case []any:
		l := list{}
		for i, e := range t {
			l = append(l, d.fromTOML(e, index(path, i), at, all))
		}
		v.is = l
	case int64, float64:
		v.is = json.Number(fmt.Sprint(t))
	case time.Time:
		v.is = t.Format(time.RFC3339Nano)
	case fmt.Stringer: // a date or time without a zone
		v.is = t.String()
	}
	return v
}

// places has the offset at which a TOML file first names each path. The decoder does not keep them.
type places map[string]int

func findPlaces(text []byte) places {
	all, lengths := places{}, map[string]int{} // of the lists of tables
	var p unstable.Parser
	p.Reset(text)
	for current := ""; p.NextExpression(); {
		e := p.Expression()
		if e.Kind == unstable.KeyValue {
			all.add(current, e)
			continue
		}
		current = ""
		for keys := e.Key(); keys.Next(); {
			current = all.note(join(current, string(keys.Node().Data)), keys.Node())
			if keys.IsLast() && e.Kind == unstable.ArrayTable {
				lengths[current]++
			}
			if n := lengths[current]; n > 0 {
				current = all.note(index(current, n-1), keys.Node())
			}
		}
	}
	return all
}

func (all places) note(path string, key *unstable.Node) string {
	if _, known := all[path]; !known {
		all[path] = int(key.Raw.Offset)
	}
	return path
}

func (all places) add(path string, n *unstable.Node) {
	switch n.Kind {
	case unstable.KeyValue:
		for keys := n.Key(); keys.Next(); {
			path = all.note(join(path, string(keys.Node().Data)), keys.Node())
		}
		all.add(path, n.Value())
	case unstable.InlineTable:
		for members := n.Children(); members.Next(); {
			all.add(path, members.Node())
		}
	case unstable.Array:
		for i, elements := 0, n.Children(); elements.Next(); i++ {
			all.add(index(path, i), elements.Node())
		}
	}
}
