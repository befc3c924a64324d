package session

// Cursor has how far a caller has read in its last few queues, each of which has an epoch. A shard
// that leaves a node and comes back finds its old queue there, perhaps without the last
// acknowledgement. Its messages must not run again. The zero value has read nothing.
type Cursor struct {
	places [8]place // the newest first
}

type place struct {
	epoch  float64
	number int
}

// Last returns the number of the last message that was read in an epoch, or 0.
func (c *Cursor) Last(epoch float64) int {
	for _, p := range c.places {
		if p.epoch == epoch {
			return p.number
		}
	}
	return 0
}

// Advance notes a message, and reports whether it is new.
func (c *Cursor) Advance(epoch float64, number int) bool {
	if number <= c.Last(epoch) {
		return false
	}
	if c.places[0].epoch != epoch {
		copy(c.places[1:], c.places[:])
	}
	c.places[0] = place{epoch, number}
	return true
}
