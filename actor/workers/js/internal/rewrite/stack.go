package rewrite

import (
	"fmt"
	"slices"
)

// maxDepth bounds the open elements. Those whose end tag is implied, such as <li>, stay open until
// their parent ends.
const maxDepth = 1 << 20

var errDeep = refuse(fmt.Sprintf("The memory limit has been exceeded: more than %d elements are "+
	"open.", maxDepth))

// Estimated sizes, in bytes.
const (
	frameSize = 24
	entrySize = 64 // of a map, without the text of its key
	extraSize = 48
)

// part is a compound among those of all rules.
type part struct {
	compound
	rule int
	last bool // of its selector
	open int  // how many open elements match the selector up to here
}

// frame is an open element. It is small, because a page may leave all of its tags open.
type frame struct {
	name     *openName
	children int32
	matched  int32 // where its parts begin in stack.matched
	*extra
}

// extra is what few frames have.
type extra struct {
	types   map[string]int // how many children have each name
	closing *closing
	size    int
}

type openName struct {
	text  string
	count int
}

// stack matches selectors against the open elements. The time for a tag does not depend on their
// number.
type stack struct {
	parts       []part
	countsTypes bool
	frames      []frame // the first is the document
	matched     []int32 // for each frame, the parts that it matches, in order
	names       map[string]*openName
	size        int // of names and extras
}

func (s *stack) addSelector(list []compound, rule int) {
	for i, c := range list {
		last := i+1 == len(list) || list[i+1].combinator == 0
		s.parts = append(s.parts, part{compound: c, rule: rule, last: last})
	}
	s.countsTypes = s.countsTypes || countsTypes(list)
}

// push opens an element, and returns the parts that it matches.
func (s *stack) push(c *candidate) ([]int32, error) {
	if len(s.frames) > maxDepth {
		return nil, errDeep
	}
	parent, start := &s.frames[len(s.frames)-1], len(s.matched)
	parent.children++
	c.index = int(parent.children)
	if s.countsTypes {
		c.ofType = s.countType(c.name)
	}
	for i := range s.parts {
		p, reached := &s.parts[i], true
		switch p.combinator {
		case ' ':
			reached = s.parts[i-1].open > 0
		case '>':
			_, reached = slices.BinarySearch(s.matched[parent.matched:start], int32(i-1))
		}
		if reached && c.matches(p.compound) {
			s.matched = append(s.matched, int32(i))
		}
	}
	for _, i := range s.matched[start:] {
		s.parts[i].open++
	}
	name := s.names[c.name]
	if name == nil {
		name = &openName{text: c.name}
		s.names[c.name] = name
		s.size += entrySize + len(c.name)
	}
	name.count++
	s.frames = append(s.frames, frame{name: name, matched: int32(start)})
	return s.matched[start:], c.check()
}

func (s *stack) countType(name string) int {
	e := s.extendTop(0)
	if e.types == nil {
		e.types = map[string]int{}
		s.extendTop(4 * entrySize)
	}
	if e.types[name]++; e.types[name] == 1 {
		s.extendTop(entrySize + len(name))
	}
	return e.types[name]
}

// extendTop returns the extra of the innermost element, which grows by size bytes.
func (s *stack) extendTop(size int) *extra {
	top := &s.frames[len(s.frames)-1]
	if top.extra == nil {
		top.extra, size = new(extra), size+extraSize
	}
	top.size += size
	s.size += size
	return top.extra
}

// pop closes the innermost element. It returns that, and its parts until the next push.
func (s *stack) pop() (frame, []int32) {
	top := s.frames[len(s.frames)-1]
	s.frames[len(s.frames)-1] = frame{}
	s.frames = s.frames[:len(s.frames)-1]
	matched := s.matched[top.matched:]
	s.matched = s.matched[:top.matched]
	for _, i := range matched {
		s.parts[i].open--
	}
	if top.name.count--; top.name.count == 0 {
		delete(s.names, top.name.text)
		s.size -= entrySize + len(top.name.text)
	}
	if top.extra != nil {
		s.size -= top.size
	}
	return top, matched
}

func (s *stack) estimateSize() int {
	return s.size + frameSize*cap(s.frames) + 4*cap(s.matched)
}
