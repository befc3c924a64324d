package subscription

import "slices"

// Listed is an entry of the object's record: a subscription that has sockets.
type Listed struct {
	Number uint64
	// Missed means that the object stopped waiting for the gateway. If the gateway subscribes
	// later, its sockets may have missed messages. The flag is stored, because the owner may have
	// changed again by then.
	Missed bool
}

// Awaits reports whether a gateway that had sockets under an earlier token has not subscribed yet.
// It ignores gateways that the object has given up on, because they are probably dead.
func (o *Owner) Awaits() bool {
	return slices.ContainsFunc(o.subs,
		func(s *sub) bool { return s.stored && s.gateway == 0 && !s.missed })
}

// GiveUp records that the object no longer waits for gateways that have not subscribed. It returns
// the new record, which must be committed with the event. changed is false if the record is already
// up to date.
func (o *Owner) GiveUp() (record []Listed, changed bool) {
	for _, s := range o.subs {
		if s.stored && s.gateway == 0 && !s.missed {
			s.missed, s.noted, changed = true, true, true
		}
	}
	return o.record(0), changed
}

// record returns the entries of all subscriptions but one.
func (o *Owner) record(without uint64) (list []Listed) {
	for _, s := range o.subs {
		if s.stored && s.number != without {
			list = append(list, Listed{s.number, s.missed})
		}
	}
	return list
}

// Stored returns the record with or without the subscription number. changed is false if the
// current record needs no update.
func (o *Owner) Stored(number uint64, with bool) (record []Listed, changed bool) {
	s := o.find(number)
	if (s != nil && s.stored) == with && !(with && o.Outdated(number)) {
		return nil, false
	}
	record = o.record(number)
	if with {
		record = append(record, Listed{Number: number})
	}
	return record, true
}

// Outdated reports whether the record still marks a gateway as Missed although it has subscribed
// since. The next owner would resume its sockets needlessly.
func (o *Owner) Outdated(number uint64) bool {
	s := o.find(number)
	return s != nil && s.stored && s.noted && !s.missed
}

// Store notes that the record was written with or without the subscription number.
func (o *Owner) Store(number uint64, with bool) {
	for _, s := range o.subs {
		s.noted = s.missed
	}
	if s := o.find(number); s != nil {
		s.stored = with
		o.tidy(s)
	}
}

// Idle reports whether a subscription has no sockets, so that the record can drop it. If the
// gateway has not subscribed here, Idle returns last, the gateway's Closed.Last.
func (o *Owner) Idle(number uint64, last bool) bool {
	s := o.find(number)
	if s == nil || s.gateway == 0 {
		return last
	}
	return len(s.sockets) == 0
}
