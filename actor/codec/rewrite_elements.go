package codec

import (
	"bytes"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
)

var errWhich = errors.New("its elements have changed, and no ID field tells which is which")

func (m *merger) mergeMap(t reflect.Type, old, next []byte) (_ []byte, err error) {
	keys := mapCodec{key: codecOf(t.Key()),
		text: t.Key().Kind() == reflect.String && !hasOwn(t.Key())}
	keyOf := func(e entry) string { // JavaScript stores a number as text
		k := reflect.New(t.Key())
		if keys.text || keys.decodeKey(&decoder{b: e.key}, k.Elem()) != nil {
			return e.name()
		}
		b, _ := Marshal(k.Interface())
		return string(b)
	}
	was := map[string][]byte{}
	for _, e := range entriesOf(old) {
		was[keyOf(e)] = e.value
	}

	now, elem := entriesOf(next), reflect.Zero(t.Elem())
	for i, e := range now {
		key := keyOf(e)
		if was[key] == nil {
			now[i].value, err = m.add(t.Elem(), e.value)
		} else {
			now[i].value, err = m.merge(elem, was[key], e.value)
		}
		if err != nil {
			return nil, at(e.name(), err)
		}
		delete(was, key)
	}
	for _, value := range was {
		m.remove(t.Elem(), value, m.view(t.Elem(), value))
	}
	if next[0] == 0xc0 {
		return next, nil
	}
	return joinEntries(now), nil
}

func (m *merger) mergeList(elem reflect.Type, old, next []byte) ([]byte, error) {
	var now [][]byte
	if next[0] != 0xc0 {
		now = itemsOf(next)
	}
	was := itemsOf(old)
	views := make([]view, len(was))
	for i := range was {
		views[i] = m.view(elem, was[i])
	}

	p, err := pairElements(was, views, now)
	if err != nil {
		return nil, err
	}
	for i, j := range p.to {
		if j < 0 {
			m.remove(elem, was[i], views[i])
		}
	}
	for j, i := range p.from {
		if i < 0 {
			now[j], err = m.add(elem, now[j])
		} else {
			now[j], err = m.merge(reflect.Zero(elem), was[i], now[j])
		}
		if err != nil {
			return nil, at(fmt.Sprintf("[%d]", j), err)
		}
	}
	if next[0] == 0xc0 {
		return next, nil
	}
	return joinItems(now), nil
}

// pairing says which element of a stored list has become which of the new list.
type pairing struct {
	to, from []int // by stored and by new index; -1 for a removed or an added element
}

func (p *pairing) join(i, j int) { p.to[i], p.from[j] = j, i }

// pairElements recognises the elements of a list. One with an ID field is known by it. Any other
// must be unchanged, or keep both its label and its place among the unchanged ones, or keep its
// index and change only one amount.
//
// Positions alone would give one customer's credit to another after a removal or a sort. So it
// fails if an element with unread data could have been either changed or replaced.
func pairElements(stored [][]byte, was []view, now [][]byte) (*pairing, error) {
	p := &pairing{slices.Repeat([]int{-1}, len(was)), slices.Repeat([]int{-1}, len(now))}
	seen := make([][]byte, len(was))
	for i, v := range was {
		seen[i] = v.seen
	}

	if before, after := indexByID(seen), indexByID(now); before != nil && after != nil {
		for id, i := range before {
			if j, ok := after[id]; ok {
				p.join(i, j)
			}
		}
		return p, nil
	}

	if !p.joinUnchanged(stored, was, now) {
		return nil, errWhich
	}
	labels, others := distinctFields(seen)
	if len(labels) > 0 {
		p.joinEdited(labels[0], seen, now)
	} else if len(seen) == len(now) {
		p.joinRecounted(seen, now)
	}
	if p.isInDoubt(len(labels) > 0, append(labels, others...), was, now) {
		return nil, errWhich
	}
	return p, nil
}

// idOf returns the encoded ID field of a struct, or "" if that is missing or empty.
func idOf(b []byte) string {
	for _, e := range entriesOf(b) {
		if strings.EqualFold(e.name(), "id") && (isNumber(e.value[0]) || !isEmptyValue(e.value)) {
			return string(e.value)
		}
	}
	return ""
}

// indexByID returns nil unless all elements have distinct IDs.
func indexByID(elements [][]byte) map[string]int {
	index := make(map[string]int, len(elements))
	for i, b := range elements {
		id := idOf(b)
		if _, twice := index[id]; twice || id == "" {
			return nil
		}
		index[id] = i
	}
	return index
}

// joinUnchanged pairs equal elements in their order. It reports false if only some are left of
// several that differ in nothing but their unread data.
func (p *pairing) joinUnchanged(stored [][]byte, was []view, now [][]byte) bool {
	equal := map[string][]int{}
	for i, v := range was {
		equal[string(v.seen)] = append(equal[string(v.seen)], i)
	}
	taken := map[string]int{}
	for j, b := range now {
		if n, twins := taken[string(b)], equal[string(b)]; n < len(twins) {
			p.join(twins[n], j)
			taken[string(b)]++
		}
	}

	for seen, n := range taken {
		twins := equal[seen]
		first := twins[0]
		differs := func(i int) bool {
			return (was[i].filled || was[first].filled) && !bytes.Equal(stored[i], stored[first])
		}
		if n < len(twins) && slices.ContainsFunc(twins, differs) {
			return false
		}
	}
	return true
}

// fieldIn returns the encoded field of a struct, or "" if that is missing.
func fieldIn(b []byte, name string) string {
	for _, e := range entriesOf(b) {
		if e.name() == name {
			return string(e.value)
		}
	}
	return ""
}

// distinctFields returns the fields in which all elements differ. Only a text or a time can be
// their label, because a number is usually an amount, which another element may reach.
func distinctFields(elements [][]byte) (texts, others []string) {
	if len(elements) == 0 {
		return nil, nil
	}
	values := map[string]map[string]bool{}
	for _, b := range elements {
		for _, e := range entriesOf(b) {
			if values[e.name()] == nil {
				values[e.name()] = map[string]bool{}
			}
			values[e.name()][string(e.value)] = true
		}
	}

	for _, e := range entriesOf(elements[0]) {
		switch {
		case len(values[e.name()]) < len(elements):
		case (isText(e.value[0]) || isExt(e.value[0])) && !isEmptyValue(e.value):
			texts = append(texts, e.name())
		default:
			others = append(others, e.name())
		}
	}
	return texts, others
}

// places returns, for the elements of both lists, the new index of the last paired element before
// each, or -1.
func (p *pairing) places() (before, after []int) {
	last := -1
	for _, j := range p.to {
		before = append(before, last)
		if j >= 0 {
			last = j
		}
	}
	last = -1
	for j, i := range p.from {
		after = append(after, last)
		if i >= 0 {
			last = j
		}
	}
	return before, after
}

// joinEdited pairs the remaining elements that have the same label and place.
func (p *pairing) joinEdited(label string, seen, now [][]byte) {
	index := map[string][]int{}
	for j, b := range now {
		if p.from[j] < 0 {
			value := fieldIn(b, label)
			index[value] = append(index[value], j)
		}
	}

	before, after := p.places()
	for i, b := range seen {
		if p.to[i] >= 0 {
			continue
		}
		if same := index[fieldIn(b, label)]; len(same) == 1 && before[i] == after[same[0]] {
			p.join(i, same[0])
		}
	}
}

// joinRecounted pairs the remaining elements that have the same index, and differ in one field that
// is no text.
func (p *pairing) joinRecounted(seen, now [][]byte) {
	for i, b := range seen {
		if p.to[i] >= 0 || p.from[i] >= 0 {
			continue
		}
		changed := slices.DeleteFunc(entriesOf(now[i]), func(e entry) bool {
			return fieldIn(b, e.name()) == string(e.value)
		})
		if len(changed) == 1 && !isText(changed[0].value[0]) {
			p.join(i, i)
		}
	}
}

// isInDoubt reports whether an element that seems removed has unread data, and may be one that
// seems added: it has that element's place or one of its keys, or there is no label.
func (p *pairing) isInDoubt(hasLabel bool, keys []string, was []view, now [][]byte) bool {
	before, after := p.places()
	places, values := map[int]bool{}, map[[2]string]bool{}
	for j, b := range now {
		if p.from[j] < 0 {
			places[after[j]] = true
			for _, key := range keys {
				values[[2]string{key, fieldIn(b, key)}] = true
			}
		}
	}

	for i, v := range was {
		if !v.filled || p.to[i] >= 0 || len(places) == 0 {
			continue
		}
		isShared := func(key string) bool { return values[[2]string{key, fieldIn(v.seen, key)}] }
		if !hasLabel || places[before[i]] || slices.ContainsFunc(keys, isShared) {
			return true
		}
	}
	return false
}
