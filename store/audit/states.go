package audit

import (
	"bytes"
	"fmt"
	"iter"
	"slices"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
)

// State is one copy of a group's state in a data directory.
type State struct {
	Node    ring.NodeID
	First   uint64      // first entry that the copy's log still has
	Applied uint64      // last entry that the state includes
	Fence   shard.Fence // after Applied

	// Scan yields all keys with their values, in ascending order. Their memory may be reused after
	// yield returns.
	Scan func(yield func(key, value []byte) bool) error
	// Writes yields the writes that took effect in the log's entries from after+1 to Applied. f is
	// the fence before these entries.
	Writes func(after uint64, f shard.Fence, yield func([]shard.Write)) error
}

// Diff is the result of States.
type Diff struct {
	Index      uint64 // the index at which the states were compared
	Compared   int    // number of copies
	Keys       uint64
	Bytes      uint64
	Violations []string
	Notes      []string
}

// diffsMost is how many differing keys of a group are reported one by one.
const diffsMost = 5

// States compares all copies of a group's state. If one copy is ahead of the others, its log is
// used to bring them to the same index, in memory. States calls progress periodically, and stops if
// that returns an error.
func States(g ring.GroupID, copies []State,
	progress func(keys, bytes uint64) error) (d Diff, err error) {
	if len(copies) == 0 {
		return d, nil
	}
	ahead := &copies[0]
	for i := range copies {
		if copies[i].Applied > ahead.Applied {
			ahead = &copies[i]
		}
	}
	d.Index = ahead.Applied
	var streams []*stream
	defer func() {
		for _, s := range streams {
			s.stop()
		}
	}()
	for i := range copies {
		c := &copies[i]
		base := pairs(c.Scan)
		if c.Applied < ahead.Applied {
			if c.Applied+1 < ahead.First {
				d.Notes = append(d.Notes, fmt.Sprintf("%v: the state of node %v is at %d and "+
					"could not be brought to %d: the log of node %v begins at %d", g, c.Node,
					c.Applied, ahead.Applied, ahead.Node, ahead.First))
				continue
			}
			o, err := newOverlay(c, ahead)
			if err != nil {
				return d, err
			}
			base = o.over(base)
		}
		streams = append(streams, newStream(c.Node, base))
	}
	d.Compared = len(streams)
	if len(streams) < 2 {
		return d, nil
	}
	return d, d.compare(g, streams, progress)
}

// stream is an iterator over pairs.
type stream struct {
	node       ring.NodeID
	next       func() ([]byte, []byte, bool)
	stop       func()
	key, value []byte
	ok         bool
	has        bool // it has the key that is being compared
	err        error
}

func newStream(node ring.NodeID, p pairs) *stream {
	s := &stream{node: node}
	s.next, s.stop = iter.Pull2(func(yield func(k, v []byte) bool) { s.err = p(yield) })
	return s
}

func (s *stream) step() error {
	s.key, s.value, s.ok = s.next()
	return s.err
}

func (d *Diff) compare(g ring.GroupID, streams []*stream,
	progress func(keys, bytes uint64) error) error {
	for _, s := range streams {
		if err := s.step(); err != nil {
			return fmt.Errorf("%v: node %v: %w", g, s.node, err)
		}
	}
	first, wrong, odd := len(d.Violations), 0, make(map[ring.NodeID]int)
	for {
		var least *stream
		for _, s := range streams {
			if s.ok && (least == nil || bytes.Compare(s.key, least.key) < 0) {
				least = s
			}
		}
		if least == nil {
			break
		}
		key := append([]byte(nil), least.key...)
		value := append([]byte(nil), least.value...)
		d.Keys++
		d.Bytes += uint64(len(key) + len(value))
		if d.Keys%4096 == 0 && progress != nil {
			if err := progress(d.Keys, d.Bytes); err != nil {
				return err
			}
		}
		differ := ""
		for _, s := range streams {
			s.has = s.ok && bytes.Equal(s.key, key)
			switch {
			case !s.has:
				differ += fmt.Sprintf("; node %v has none", s.node)
			case s != least && !bytes.Equal(s.value, value):
				differ += fmt.Sprintf("; node %v has %d bytes %.40x", s.node, len(s.value), s.value)
			}
		}
		if differ != "" {
			odd[oddOne(streams)]++
		}
		for _, s := range streams {
			if !s.has {
				continue
			}
			if err := s.step(); err != nil {
				return fmt.Errorf("%v: node %v: %w", g, s.node, err)
			}
		}
		if differ == "" {
			continue
		}
		if wrong++; wrong <= diffsMost {
			d.Violations = append(d.Violations,
				fmt.Sprintf("%v: at index %d the replicas differ in %s: node %v has %d "+
					"bytes %.40x%s",
					g, d.Index, shard.DescribeKey(key), least.node, len(value), value, differ))
		}
	}
	if wrong > diffsMost {
		d.Violations = append(d.Violations,
			fmt.Sprintf("%v: the replicas differ in %d more keys", g, wrong-diffsMost))
	}
	for node, n := range odd {
		if node != 0 && n == wrong {
			d.Violations[first] += fmt.Sprintf(
				"; the other replicas agree, so that of node %v is wrong", node)
		}
	}
	return nil
}

// oddOne returns the node whose copy differs in the present key while all others agree, or 0.
func oddOne(streams []*stream) ring.NodeID {
	same := func(a, b *stream) bool {
		return a.has == b.has && (!a.has || bytes.Equal(a.value, b.value))
	}
	for _, s := range streams {
		agree := 0
		for _, o := range streams {
			if same(s, o) {
				agree++
			}
		}
		if agree == 1 && len(streams) > 2 {
			rest := slices.DeleteFunc(slices.Clone(streams), func(o *stream) bool { return o == s })
			if !slices.ContainsFunc(rest, func(o *stream) bool { return !same(o, rest[0]) }) {
				return s.node
			}
		}
	}
	return 0
}
