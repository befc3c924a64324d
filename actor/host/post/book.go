package post

import (
	"slices"

	"github.com/ringfence/ringfence/ring/util/decode"
	"github.com/ringfence/ringfence/store/shard"
)

// Getter reads stored values.
type Getter interface {
	Get(key []byte) (value []byte, found bool, _ error)
}

// Book is the stored receipts of one receiver for one origin.
//
// They are one record while they are few. But they have a gap for each waiting message that another
// line has passed, and each message would write them all. So many are split into pages. The record
// then lists the highest number of each page but the last. Pages merge as their gaps close.
type Book struct {
	Getter
	Key []byte // see ReceiptsKey
	// Spans is how many spans one record may have, and a page half as many. Only Add needs it.
	Spans int
}

// MaxSpans is the usual Book.Spans.
const MaxSpans = 128

const (
	pagedFormat = 0x80
	maxPages    = 16 // that one message merges or makes, so that its batch stays small
)

// readRecord returns the bounds of the pages, or the receipts if there are no pages.
func (b Book) readRecord() (bounds []Seq, _ Receipts, _ error) {
	raw, _, err := b.Get(b.Key)
	if err != nil {
		return nil, nil, err
	}
	if len(raw) == 0 || raw[0] != pagedFormat {
		r, err := DecodeReceipts(raw)
		return nil, r, err
	}
	d := decode.Reader{Rest: raw[1:]}
	for len(d.Rest) > 0 {
		bounds = append(bounds, readSeq(&d))
	}
	if len(bounds) == 0 || !slices.IsSortedFunc(bounds, Seq.compare) {
		d.Fail("their pages are out of order")
	}
	return bounds, nil, d.End("the receipts of messages")
}

func (b Book) pageKey(bounds []Seq, i int) []byte {
	var name Seq // of the last page
	if i < len(bounds) {
		name = bounds[i]
	}
	return name.append(slices.Clip(b.Key))
}

func (b Book) readPage(bounds []Seq, i int) (Receipts, error) {
	raw, _, err := b.Get(b.pageKey(bounds, i))
	if err != nil {
		return nil, err
	}
	return DecodeReceipts(raw)
}

func findPage(bounds []Seq, s Seq) int {
	i, _ := slices.BinarySearchFunc(bounds, s, Seq.compare)
	return i
}

// Has reports whether a message is done.
func (b Book) Has(s Seq) (bool, error) {
	bounds, r, err := b.readRecord()
	if err == nil && len(bounds) > 0 {
		r, err = b.readPage(bounds, findPage(bounds, s))
	}
	return r.Has(s), err
}

// Add returns the writes that store the receipt of e. Each has a key of its own.
func (b Book) Add(e *Envelope) (ws []shard.Write, _ error) {
	old, r, err := b.readRecord()
	if err != nil {
		return nil, err
	}
	next := Envelope{After: e.After, Seq: e.Seq}
	first, last := findPage(old, e.After), findPage(old, e.Seq)
	if last-first > maxPages { // to take fewer numbers as done is always safe
		first = last - maxPages
		next.After = old[first]
	}
	for i := first; i <= last && len(old) > 0; i++ {
		page, err := b.readPage(old, i)
		if err != nil {
			return nil, err
		}
		r = append(r, page...)
		ws = append(ws, shard.Write{Key: b.pageKey(old, i), Delete: true})
	}
	r = r.With(&next)
	if whole := last-first == len(old); whole && len(r) <= b.Spans {
		return append(ws, shard.Write{Key: b.Key, Value: r.Encode()}), nil
	}
	pages, cuts := splitReceipts(r, b.Spans/2)
	bounds := slices.Concat(old[:first], cuts, old[last:])
	for i, page := range pages {
		key := b.pageKey(bounds, first+i)
		ws = slices.DeleteFunc(ws, func(w shard.Write) bool { return slices.Equal(w.Key, key) })
		ws = append(ws, shard.Write{Key: key, Value: page.Encode()})
	}
	if !slices.Equal(bounds, old) {
		list := []byte{pagedFormat}
		for _, s := range bounds {
			list = s.append(list)
		}
		ws = append(ws, shard.Write{Key: b.Key, Value: list})
	}
	return ws, nil
}

// splitReceipts splits r into half-full pages if it has more than most spans. cuts are the bounds
// between the pages.
func splitReceipts(r Receipts, most int) (pages []Receipts, cuts []Seq) {
	if len(r) > most {
		for size := 1 + max(most/2, len(r)/maxPages); len(r) > size; r = r[size:] {
			pages, cuts = append(pages, r[:size]), append(cuts, r[size-1].last)
		}
	}
	return append(pages, r), cuts
}
