package turns

const (
	poolFactor  = 3  // all keys share so many times the places of one
	sureDivisor = 32 // each key is sure of this fraction of its places
)

// HasRoom reports whether a key that holds own places may take another, while all keys together
// hold all. most is the limit of one key.
//
// Turns alone do not help where a place may be held for minutes: the next turn would come too late.
// So a key never takes more places of the pool than it leaves free, and always gets a few.
func HasRoom(own, all, most int) bool {
	return own < most && (own < poolFactor*most-all || own < max(most/sureDivisor, 1))
}
