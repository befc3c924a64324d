package ticket

import (
	"bytes"
	"encoding/binary"
	"maps"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/store/shard"
)

// Ticket allows one change of one object.
type Ticket struct {
	Token  shard.Token `msgpack:"token"`  // of the owner that issued it
	Number uint64      `msgpack:"number"` // above that of every receipt which that owner has found
}

// Verdict is the state of a ticket.
type Verdict uint8

// The verdicts.
const (
	Valid     Verdict = iota + 1 // its change may take effect now
	Used                         // its change has been submitted, or has taken effect
	Void                         // its change has not taken effect, and never will
	Forgotten                    // it has ended, and its slot has a later receipt
	Ahead                        // a later owner has issued it
)

// slots is how many receipts a shard keeps. It is part of the stored form: a ticket's number
// decides its slot.
const slots = 1024

// Book has the tickets of one shard under one token. Times count from any fixed moment.
type Book struct {
	token    shard.Token
	last     uint64 // highest number of a ticket or a receipt
	open     map[actor.ID]issued
	sweepAt  int // size of open at which expired tickets are removed
	receipts map[uint16]Ticket
}

type issued struct {
	number uint64
	until  time.Duration
}

// Open returns the book of an owner, with the receipts that the shard has stored.
func Open(token shard.Token, r shard.Reader) (*Book, error) {
	b := &Book{token: token, open: map[actor.ID]issued{}, receipts: map[uint16]Ticket{}}
	start, end := shard.ReceiptRange()
	err := r.Scan(start, end, false, func(_, value []byte) bool {
		if len(value) >= 16 { // a later version may append fields
			b.note(Ticket{shard.Token(binary.BigEndian.Uint64(value)),
				binary.BigEndian.Uint64(value[8:])})
		}
		return true
	})
	return b, err
}

func (t Ticket) slot() uint16 { return uint16(t.Number % slots) }

// note keeps a receipt. A slot never goes back: a ticket whose receipt is replaced by an earlier
// one would seem unused.
func (b *Book) note(t Ticket) {
	if t.Number > b.receipts[t.slot()].Number {
		b.receipts[t.slot()], b.last = t, max(b.last, t.Number)
	}
}

// Issue returns a new ticket for an object, and ends the one before.
func (b *Book) Issue(id actor.ID, now, life time.Duration) Ticket {
	if len(b.open) >= b.sweepAt {
		maps.DeleteFunc(b.open, func(_ actor.ID, i issued) bool { return i.until <= now })
		b.sweepAt = 2*len(b.open) + 64
	}
	b.last++
	b.open[id] = issued{b.last, now + life}
	return Ticket{b.token, b.last}
}

// Left returns how long a ticket stays valid. It is not above 0 if the ticket is not valid.
func (b *Book) Left(id actor.ID, t Ticket, now time.Duration) time.Duration {
	if i, ok := b.open[id]; ok && t == (Ticket{b.token, i.number}) {
		return i.until - now
	}
	return 0
}

// Judge returns the state of a ticket for an object.
func (b *Book) Judge(id actor.ID, t Ticket, now time.Duration) Verdict {
	switch receipt := b.receipts[t.slot()]; {
	case t.Token > b.token:
		return Ahead
	case t.Number == 0:
		return Void
	case receipt == t:
		return Used
	case b.Left(id, t, now) > 0:
		return Valid
	case receipt.Number > t.Number:
		return Forgotten
	}
	return Void
}

// Receipt returns the writes that join the batch of a valid ticket's change.
func (b *Book) Receipt(t Ticket) []shard.Write {
	if t.Number < b.receipts[t.slot()].Number {
		return nil
	}
	return []shard.Write{{Key: shard.ReceiptKey(t.slot()), Value: t.encode()}}
}

// Extend lets an object's valid ticket live until a time, unless it lives longer anyway. A sender
// that still waits for a long change keeps its ticket that way.
func (b *Book) Extend(id actor.ID, until time.Duration) {
	i := b.open[id]
	b.open[id] = issued{i.number, max(i.until, until)}
}

// Amend returns the writes that add a result to the receipt of a used ticket. They join the last
// batch of a change that takes several. There are none if the receipt is no longer kept.
func (b *Book) Amend(t Ticket, result []byte) []shard.Write {
	if len(result) == 0 || b.receipts[t.slot()] != t {
		return nil
	}
	ws := b.Receipt(t)
	ws[0].Value = append(ws[0].Value, result...)
	return ws
}

// Result returns what Amend has added to a receipt. ok is false if r has no receipt of the ticket.
func Result(r shard.Reader, t Ticket) (result []byte, ok bool, err error) {
	value, _, err := r.Get(shard.ReceiptKey(t.slot()))
	result, ok = bytes.CutPrefix(value, t.encode())
	return result, ok, err
}

func (t Ticket) encode() []byte {
	value := binary.BigEndian.AppendUint64(nil, uint64(t.Token))
	return binary.BigEndian.AppendUint64(value, t.Number)
}

// Use ends a ticket whose change has been submitted, with its receipt.
func (b *Book) Use(id actor.ID, t Ticket) {
	b.note(t)
	b.Cancel(id, t)
}

// Cancel ends a ticket whose change was refused. Otherwise another attempt of it could succeed
// after the sender has reported the refusal.
func (b *Book) Cancel(id actor.ID, t Ticket) {
	if t == (Ticket{b.token, b.open[id].number}) {
		delete(b.open, id)
	}
}
