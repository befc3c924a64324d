package alarm

// elsewhereBackoff bounds the delay of an alarm that waits for the disks of another shard, to 64 s.
const elsewhereBackoff = 5

// PollForSpace follows an AfterFailure at now, if the full disks of another shard were the cause.
// The object's owner does not learn when those have room again.
func (r Record) PollForSpace(now int64) Record {
	r.Due = min(r.Due, now+delay(elsewhereBackoff, 0))
	return r
}

// Wake ends the wait for a retry if the system has caused the last failure, as full disks do, and
// reports whether it has. Until then the delay is long, because each retry repeats the handler's
// effects.
func (r Record) Wake(now int64) (_ Record, woke bool) {
	if r.uncounted == 0 || r.IsHeld() || r.Due <= now {
		return r, false
	}
	r.Due = now
	return r, true
}
