package turns

// Order has the keys that wait for a turn. The caller keeps their work.
type Order[K comparable] struct {
	heap  []turn[K]
	index map[K]int // into heap
	clock int64     // the end of the last turn; it may wrap around
	added uint64
}

type turn[K comparable] struct {
	key    K
	end    int64 // the clock when it was added, plus its cost
	number uint64
}

func (t *turn[K]) isBefore(u *turn[K]) bool {
	return t.end-u.end < 0 || t.end == u.end && t.number < u.number
}

// Add lets key wait for one turn, unless it waits already. A cost below 1 counts as 1. Where costs
// are known only afterwards, pass that of the key's last turn.
func (o *Order[K]) Add(key K, cost int64) {
	if o.Has(key) {
		return
	}
	if o.index == nil {
		o.index = map[K]int{}
	}
	o.added++
	o.heap = append(o.heap, turn[K]{})
	o.place(len(o.heap)-1, turn[K]{key, o.clock + max(cost, 1), o.added})
}

// Peek returns the key whose turn is next.
func (o *Order[K]) Peek() (key K, ok bool) {
	if len(o.heap) == 0 {
		return key, false
	}
	return o.heap[0].key, true
}

// PeekFunc is Peek among the keys that are eligible. It may look at all keys.
func (o *Order[K]) PeekFunc(isEligible func(K) bool) (key K, ok bool) {
	var first *turn[K]
	for i := range o.heap {
		if t := &o.heap[i]; (first == nil || t.isBefore(first)) && isEligible(t.key) {
			first, key = t, t.key
		}
	}
	return key, first != nil
}

// Pop takes the next turn. Add its key again if that has more to do.
func (o *Order[K]) Pop() (key K, ok bool) {
	if key, ok = o.Peek(); ok {
		o.clock = o.heap[0].end
		o.Remove(key)
	}
	return key, ok
}

// Remove gives up the turn of key, if it waits.
func (o *Order[K]) Remove(key K) {
	i, ok := o.index[key]
	if !ok {
		return
	}
	delete(o.index, key)
	n := len(o.heap) - 1
	last := o.heap[n]
	o.heap[n] = turn[K]{}
	o.heap = o.heap[:n]
	if i < n {
		o.place(i, last)
	}
}

// Has reports whether key waits.
func (o *Order[K]) Has(key K) bool {
	_, ok := o.index[key]
	return ok
}

// Len returns how many keys wait.
func (o *Order[K]) Len() int { return len(o.heap) }

// place puts t into the heap, which has a hole at i. container/heap would allocate for each turn.
func (o *Order[K]) place(i int, t turn[K]) {
	for ; i > 0 && t.isBefore(&o.heap[(i-1)/2]); i = (i - 1) / 2 {
		o.put(i, o.heap[(i-1)/2])
	}
	for child := 2*i + 1; child < len(o.heap); i, child = child, 2*child+1 {
		if child+1 < len(o.heap) && o.heap[child+1].isBefore(&o.heap[child]) {
			child++
		}
		if t.isBefore(&o.heap[child]) {
			break
		}
		o.put(i, o.heap[child])
	}
	o.put(i, t)
}

func (o *Order[K]) put(i int, t turn[K]) { o.heap[i], o.index[t.key] = t, i }
