package place

// Leaks finds the objects whose memory outlives their instances in one isolate. The zero value is
// ready.
//
// A share ends with its instance. So an object that is evicted again and again never stands out at
// a break, and would fill one shared isolate after another.
type Leaks[K comparable] struct {
	ended   map[K]int // shares, since the last collection
	remains map[K]remains
	unowned int // the most that a collection has found outside all shares
}

// remains is the memory that the instances of one object have left behind.
type remains struct{ total, largest int }

// maxLeaks bounds the maps of Leaks.
const maxLeaks = 256

// NoteEnd notes the share of an instance that has ended.
func (l *Leaks[K]) NoteEnd(h Heap, key K, share int) {
	if share < h.Limit/512 || len(l.ended) >= maxLeaks {
		return
	}
	if l.ended == nil {
		l.ended = map[K]int{}
	}
	l.ended[key] += share
}

// Settle follows a collection. It divides the memory that has newly outlived its instances among
// those that have ended, and returns the objects that keep leaving much behind. Once is not enough:
// some object must build a module's cache.
func (l *Leaks[K]) Settle(h Heap) (leakers []K) {
	growth, shares := h.Used-h.Base-h.Shares-l.unowned, 0
	for _, share := range l.ended {
		shares += share
	}
	defer clear(l.ended)
	if growth <= 0 {
		return nil
	}

	l.unowned += growth
	if l.remains == nil || len(l.remains) >= maxLeaks {
		l.remains = map[K]remains{}
	}
	for key, share := range l.ended {
		part, r := share*min(growth, shares)/shares, l.remains[key]
		r = remains{total: r.total + part, largest: max(r.largest, part)}
		l.remains[key] = r
		if h.IsLarge(r.total) && r.total-r.largest >= h.Limit/64 {
			delete(l.remains, key)
			leakers = append(leakers, key)
		}
	}
	return leakers
}
