package turns

// Queue is an [Order] that keeps the items of each key, first in, first out. It has no bound of its
// own: callers compare its length or its cost with theirs.
type Queue[K comparable, T any] struct {
	order Order[K]
	lines map[K]line[T]
	count int
	cost  int64

	spare  *link[T] // for reuse, so that a calm queue does not allocate
	spares int
}

const maxSpares = 256

type line[T any] struct {
	first, last *link[T]
	count       int
	cost        int64
}

type link[T any] struct {
	item T
	cost int64
	next *link[T]
}

// Push adds an item behind the others of its key.
func (q *Queue[K, T]) Push(key K, item T, cost int64) {
	n := q.spare
	if n == nil {
		n = new(link[T])
	} else {
		q.spare, q.spares = n.next, q.spares-1
	}
	*n = link[T]{item: item, cost: cost}
	if q.lines == nil {
		q.lines = map[K]line[T]{}
	}
	l := q.lines[key]
	if l.first == nil {
		l.first = n
		q.order.Add(key, cost)
	} else {
		l.last.next = n
	}
	q.lines[key] = line[T]{l.first, n, l.count + 1, l.cost + cost}
	q.count, q.cost = q.count+1, q.cost+cost
}

// Peek returns the item whose turn is next.
func (q *Queue[K, T]) Peek() (key K, item T, ok bool) {
	if key, ok = q.order.Peek(); ok {
		item = q.lines[key].first.item
	}
	return key, item, ok
}

// Pop removes and returns the item whose turn is next.
func (q *Queue[K, T]) Pop() (key K, item T, ok bool) {
	if key, ok = q.order.Pop(); !ok {
		return key, item, false
	}
	l := q.lines[key]
	n := l.first
	if n.next == nil {
		delete(q.lines, key)
	} else {
		q.lines[key] = line[T]{n.next, l.last, l.count - 1, l.cost - n.cost}
		q.order.Add(key, n.next.cost)
	}
	item, q.count, q.cost = n.item, q.count-1, q.cost-n.cost
	if q.spares < maxSpares {
		*n = link[T]{next: q.spare}
		q.spare, q.spares = n, q.spares+1
	}
	return key, item, true
}

// Drop removes and returns all items of key.
func (q *Queue[K, T]) Drop(key K) (items []T) {
	l := q.lines[key]
	for n := l.first; n != nil; n = n.next {
		items = append(items, n.item)
	}
	delete(q.lines, key)
	q.order.Remove(key)
	q.count, q.cost = q.count-l.count, q.cost-l.cost
	return items
}

// Len returns how many items wait.
func (q *Queue[K, T]) Len() int { return q.count }

// LenOf returns how many items of key wait.
func (q *Queue[K, T]) LenOf(key K) int { return q.lines[key].count }

// Cost returns the sum of the costs of all items.
func (q *Queue[K, T]) Cost() int64 { return q.cost }

// CostOf returns the sum of the costs of the items of key.
func (q *Queue[K, T]) CostOf(key K) int64 { return q.lines[key].cost }
