package post

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/list"
	"github.com/ringfence/ringfence/actor/host/retry"
	"github.com/ringfence/ringfence/ring/util/decode"
	"github.com/ringfence/ringfence/ring/util/turns"
	"github.com/ringfence/ringfence/store/shard"
)

// Office knows the waiting messages of one shard under one token. It mirrors the shard's
// shard.PostRange: Open reads that, and Submitted and Applied follow every batch. So whoever writes
// or removes a message need not tell the Office. It is deterministic, and not safe for concurrent
// use.
type Office struct {
	origin Origin
	last   Number // of the newest message

	items     map[Ref]*item
	senders   map[actor.ID]*sender
	lines     map[pair]*line
	receivers map[actor.ID]*receiver

	changes list.Queue[change] // of batches that are not applied
	traffic traffic
	flying  int
	cached  int // bytes of item.record
	paused  bool
	held    func(actor.ID) bool  // see HeedHolds
	age     func() time.Duration // see MeasureWaits

	unsaved []*item // done or failed since the last Saved
	failing map[*item]struct{}
}

// A receiver that does not answer must not use up the deliveries of the shard, and the shards
// together must not fill its mailbox. A slow delivery counts only against its sender and its
// receiver, not against its route.
const (
	maxFlying         = 256 // of an outlet; and of a route, without the slow ones
	maxFlyingReceiver = 16
	maxCached         = 1 << 20
)

// item is a waiting message.
type item struct {
	Ref
	line    *line
	record  []byte // nil: read it from the shard
	trace   string // the context that StripTraces has kept out of the shard; it never changes
	weight  int    // bytes of its record; see weighStored
	failure retry.Failure
	indexed int64         // its time in the due index; 0: it has none
	added   time.Duration // by Office.age

	own     bool // of the Office's origin
	again   bool // a delivery may have run
	applied bool
	waits   bool // for its retry
	leaving bool // a submitted batch removes it
	gone    bool
	unsaved bool

	inLine, ofReceiver, ofSender list.Node[item]
}

type sender struct {
	items list.List[item]
	count int
	bytes int // the sum of item.weight
	held  bool
}

type pair struct{ from, to actor.ID }

// line has the messages from one sender to one receiver, in order.
type line struct {
	pair
	receiver       *receiver
	items          list.List[item]
	flying, queued bool
	window         int           // messages of the next bundle
	cleared        time.Duration // the sum of Report.Used since the last failure

	count    int           // of items
	resumed  time.Duration // when its last hold or back-off ended, by Office.age
	outlet   *outlet
	inOutlet list.Node[line]
	seen     bool // MarkSlow has seen its delivery
	slow     int  // what that counts for in Office.Slow
}

type receiver struct {
	own    list.List[item]             // in the order of their numbers
	parked *turns.Queue[string, *line] // see parkLine; may be nil
	lines  int
	flying int

	expected *line // a place is kept for it; see unparkLine
}

// change is what a batch does once it is applied.
type change struct {
	pos     uint64
	item    *item // is added or removed; nil: the sender is held or released
	removes bool
	sender  actor.ID
	holds   bool
}

// Open reads the waiting messages of a shard. Call it before the first batch of the token that has
// a message.
func Open(origin Origin, token shard.Token, r shard.Reader) (*Office, error) {
	o := &Office{origin: origin, last: Number{Seq: Seq{Token: token}}, items: map[Ref]*item{},
		senders: map[actor.ID]*sender{}, lines: map[pair]*line{},
		receivers: map[actor.ID]*receiver{}, failing: map[*item]struct{}{},
		traffic: traffic{routes: map[routeName]*route{}}, age: func() time.Duration { return 0 }}
	var all []found
	var bad error
	start, end := shard.PostRange()
	err := r.Scan(start, end, false, func(key, value []byte) bool {
		all, bad = o.read(all, key, value)
		return bad == nil
	})
	if err = cmp.Or(err, bad); err != nil {
		return nil, err
	}
	slices.SortStableFunc(all, func(a, b found) int { return a.Number.compare(b.Number) })
	for _, f := range all {
		generation := f.Generation
		if !f.own {
			generation++
		}
		o.last.Generation = max(o.last.Generation, generation)
		o.add(f.item, f.to)
		o.consider(f.line)
	}
	return o, o.weighStored(r)
}

type found struct {
	*item
	to actor.ID
}

// read adds what one key of the shard.PostRange says.
func (o *Office) read(all []found, key, value []byte) (_ []found, err error) {
	class, k, name, ok := shard.ParsePostKey(key)
	from := actor.ID{Class: class, Key: k}
	n, failure, named := parseName(name)
	switch ref := (Ref{from, n}); {
	case ok && len(name) == 0:
		o.sender(from).held = true
	case !ok || !named || failure && (len(all) == 0 || all[len(all)-1].Ref != ref):
		err = fmt.Errorf("%s is not known to this version", shard.DescribeKey(key))
	case failure:
		it := all[len(all)-1].item
		it.failure, err = decodeFailure(value)
		it.indexed, it.waits = it.failure.Retry, true
		o.failing[it] = struct{}{}
	default:
		d := decode.Reader{Rest: value}
		origin, to := readHead(&d)
		it := &item{Ref: ref, own: origin == o.origin, again: true, applied: true}
		all, err = append(all, found{it, to}), d.End(shard.DescribeKey(key))
	}
	return all, err
}

// Origin returns the origin of new messages.
func (o *Office) Origin() Origin { return o.origin }

// Waiting returns how many messages of a sender wait, those of submitted batches included.
func (o *Office) Waiting(from actor.ID) int {
	if s := o.senders[from]; s != nil {
		return s.count
	}
	return 0
}

// Len returns how many messages wait.
func (o *Office) Len() int { return len(o.items) }

// Stamp gives the new messages of a batch their numbers, in their keys. Call it each time just
// before the batch is submitted. A message that got its number earlier could be stored after a
// later one was delivered, and the receiver would take it as done.
func (o *Office) Stamp(writes []shard.Write) {
	for i := range writes {
		if !IsNew(&writes[i]) {
			continue
		}
		o.last.Count++
		name := o.last.key()
		for _, key := range [...][]byte{writes[i-1].Key, writes[i].Key} {
			copy(key[len(key)-numberSize:], name)
		}
	}
}

// Submitted notes the batch numbered pos.
func (o *Office) Submitted(writes []shard.Write, pos uint64) {
	for i := range writes {
		w := &writes[i]
		class, key, name, ok := shard.ParsePostKey(w.Key)
		if !ok {
			continue
		}
		from := actor.ID{Class: class, Key: key}
		n, failure, _ := parseName(name)
		ref := (Ref{from, n})
		switch {
		case len(name) == 0 && w.Delete:
			o.changes.Push(change{pos: pos, sender: from})
		case len(name) == 0:
			o.sender(from).held = true
			o.changes.Push(change{pos: pos, sender: from, holds: true})
		case failure: // only Unsaved writes these
		case w.Delete:
			if it := o.items[ref]; it != nil {
				it.leaving = true
				o.changes.Push(change{pos: pos, item: it, removes: true})
			}
		default:
			trace, record := cutTrace(writes[i-1].Value)
			it := &item{Ref: ref, trace: string(trace), weight: len(writes[i-1].Value), own: true}
			if o.cached+len(record) <= maxCached {
				it.record, o.cached = record, o.cached+len(record)
			}
			_, to := readHead(&decode.Reader{Rest: w.Value})
			o.add(it, to)
			o.changes.Push(change{pos: pos, item: it})
		}
	}
}

// Applied notes that all batches up to pos are applied.
func (o *Office) Applied(pos uint64) {
	for o.changes.Len() > 0 && o.changes.Front().pos <= pos {
		switch c := o.changes.Pop(); {
		case c.item == nil:
			o.hold(c.sender, c.holds)
		case c.removes:
			o.remove(c.item)
		default:
			c.item.applied = true
			o.consider(c.item.line)
		}
	}
}

func (o *Office) hold(from actor.ID, held bool) {
	s := o.sender(from)
	s.held = held
	for n := s.items.First; n != nil; n = n.Next {
		n.Value.line.resumed = o.age()
		o.consider(n.Value.line)
	}
	if s.count == 0 && !held {
		delete(o.senders, from)
	}
}

func (o *Office) sender(id actor.ID) *sender {
	s := o.senders[id]
	if s == nil {
		s = new(sender)
		o.senders[id] = s
	}
	return s
}

// add adds a message that is newer than all others.
func (o *Office) add(it *item, to actor.ID) {
	p := pair{it.From, to}
	l := o.lines[p]
	if l == nil {
		r := o.receivers[to]
		if r == nil {
			r = new(receiver)
			o.receivers[to] = r
		}
		r.lines++
		l = &line{pair: p, receiver: r, window: maxBundle,
			outlet: o.traffic.joinOutlet(it.From, to)}
		o.lines[p] = l
	}
	it.From, it.line = l.from, l // the messages of a line share their names
	it.inLine.Value, it.ofReceiver.Value, it.ofSender.Value = it, it, it
	it.added = o.age()
	l.items.PushBack(&it.inLine)
	l.count++
	if it.own {
		l.receiver.own.PushBack(&it.ofReceiver)
	}
	s := o.sender(it.From)
	s.items.PushBack(&it.ofSender)
	s.count++
	s.bytes += it.weight
	o.items[it.Ref] = it
}

func (o *Office) remove(it *item) {
	if it.gone {
		return
	}
	l, s := it.line, o.senders[it.From]
	it.gone = true
	o.uncache(it)
	delete(o.items, it.Ref)
	delete(o.failing, it)
	l.items.Remove(&it.inLine)
	l.count--
	if it.own {
		l.receiver.own.Remove(&it.ofReceiver)
	}
	s.items.Remove(&it.ofSender)
	s.bytes -= it.weight
	if s.count--; s.count == 0 && !s.held {
		delete(o.senders, it.From)
	}
	o.consider(l)
}

func (o *Office) uncache(it *item) { it.record, o.cached = nil, o.cached-len(it.record) }
