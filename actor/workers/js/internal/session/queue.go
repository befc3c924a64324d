package session

// Queue has the messages for a caller that polls. It keeps each until a later poll acknowledges it,
// because the reply of a poll can be lost. Messages are numbered from 1. The zero value is empty.
type Queue[M any] struct {
	acked, taken int
	messages     []M
	sizes        []int
}

// Put adds a message of a size, and returns its number.
func (q *Queue[M]) Put(m M, size int) int {
	q.messages, q.sizes = append(q.messages, m), append(q.sizes, size)
	return q.Last()
}

// Last returns the number of the newest message, or 0.
func (q *Queue[M]) Last() int { return q.acked + len(q.messages) }

// Acked returns the number up to which the caller has all messages.
func (q *Queue[M]) Acked() int { return q.acked }

// IsTaken reports whether a poll has returned each message.
func (q *Queue[M]) IsTaken() bool { return q.taken == q.Last() }

// Ack drops the messages up to a number. It ignores those that no poll has returned.
func (q *Queue[M]) Ack(number int) {
	if n := min(number, q.taken) - q.acked; n > 0 {
		clear(q.messages[:n])
		q.acked, q.messages, q.sizes = q.acked+n, q.messages[n:], q.sizes[n:]
	}
}

// Take returns the first messages that are not acknowledged: as many as fit a size, but at least
// one. The first has the number Acked()+1.
func (q *Queue[M]) Take(size int) []M {
	n := 0
	for ; n < len(q.sizes) && (n == 0 || q.sizes[n] <= size); n++ {
		size -= q.sizes[n]
	}
	q.taken = max(q.taken, q.acked+n)
	return append([]M(nil), q.messages[:n]...)
}
