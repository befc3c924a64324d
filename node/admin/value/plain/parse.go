package plain

import (
	"bytes"

	"github.com/ringfence/ringfence/actor/codec/msgpack"
)

// The kinds of JavaScript's extension. All others, such as undefined, become null.
const (
	kindBigInt    = 5
	kindText      = 6
	kindDeep      = 7
	kindShared    = 8
	kindReference = 9
	kindSparse    = 10
	kindMap       = 11
	kindSet       = 12
	kindRegExp    = 13
	kindBuffer    = 14
	kindView      = 15
	kindBoxed     = 16
	kindError     = 18
	kindHeaders   = 19
	kindBlob      = 20
)

const (
	extension = 'J'
	// maxRecursion bounds Go's stack. JavaScript stores 1,000 levels, and each takes up to four here.
	maxRecursion = 5000
)

// node is a parsed value.
type node struct {
	kind   msgpack.Kind
	jsKind byte // 0 unless it is JavaScript's extension
	start  byte // of the payload in raw
	isOpen bool // a shared value that is being written
	raw    []byte
	items  []node // elements, keys and values, or the fields of jsKind
}

func (n *node) payload() []byte { return n.raw[n.start:] }

// field returns an item, or an invalid node if a damaged value lacks it.
func (n *node) field(i int) *node {
	if i >= len(n.items) {
		return new(node)
	}
	return &n.items[i]
}

func (n *node) fieldsFrom(i int) []node { return n.items[min(i, len(n.items)):] }

func (n *node) number() uint64 {
	if n.kind != msgpack.Uint {
		return 0
	}
	return msgpack.ReadUint(n.raw)
}

// text returns a string in which half of a surrogate pair is U+FFFD.
func (n *node) text() string {
	if n.jsKind != kindText {
		return string(n.payload())
	}

	b := bytes.Clone(n.field(0).payload())
	for i := 0; i+2 < len(b); i++ {
		if b[i] == 0xed && b[i+1] >= 0xa0 {
			copy(b[i:], "\uFFFD")
		}
	}
	return string(b)
}

// isOffset reports whether n is the entry that Go writes before a time that is not in UTC.
func (n *node) isOffset() bool {
	return bytes.HasPrefix(n.raw, []byte("\xc7\x0c\xff\xff\xff\xff\xff"))
}

type parser struct {
	shared map[uint64]*node
	// room is how many more items may be declared. Without it, each of many nested lists could
	// declare the same bytes, and get memory for them.
	room int
}

// parse reads the first value of in into n.
func (p *parser) parse(n *node, in []byte, depth int) (rest []byte, ok bool) {
	h, err := msgpack.ReadHeader(in)
	p.room -= h.Items
	if err != nil || p.room < 0 || depth > maxRecursion {
		return nil, false
	}

	*n = node{kind: h.Kind, start: byte(h.Start), raw: in[:h.End], items: make([]node, h.Items)}
	rest = in[h.End:]
	for i := range n.items {
		if rest, ok = p.parse(&n.items[i], rest, depth+1); !ok {
			return nil, false
		}
	}
	if h.Kind != msgpack.Ext || n.payload()[0] != extension {
		return rest, true
	}

	var list node
	_, ok = p.parse(&list, n.payload()[1:], depth+1)
	n.jsKind = byte(list.field(0).number())
	n.items = list.fieldsFrom(1)
	if n.jsKind == kindShared {
		p.shared[n.field(0).number()] = n
	}
	return rest, ok
}
