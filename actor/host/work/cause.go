package work

// Cause returns why a schedule that runs once was set, or 0. It is the upper half of the nonce. So
// the record keeps the format of 0.2.0, and that version's schedules have a cause too.
func (s *Schedule) Cause() uint32 {
	if s.When.At == 0 {
		return 0
	}
	return uint32(s.Nonce >> 32)
}

// MakeNonce returns a Schedule.Nonce that holds a cause.
func MakeNonce(cause uint32, random uint64) uint64 { return uint64(cause)<<32 | random&(1<<32-1) }
