package work

// Cause returns why a schedule that runs once was set, or 0. It is the upper half of the nonce. So
// every stored schedule has one.
func (s *Schedule) Cause() uint32 {
	if s.When.At == 0 {
		return 0
	}
	return uint32(s.Nonce >> 32)
}

// MakeNonce returns a Schedule.Nonce that holds a cause.
func MakeNonce(cause uint32, random uint64) uint64 { return uint64(cause)<<32 | random&(1<<32-1) }
