package post

import (
	"encoding/binary"
	"time"

	"github.com/ringfence/ringfence/ring/util/decode"
)

// A bundle is the next messages of one line, in one delivery. One at a time, each message would
// wait for a commit of its receiver.

const (
	maxBundle = 1024 // messages
	// maxBundleBytes is divided by outlet.countRivals. The first message may be larger.
	maxBundleBytes = 256 << 10
	// BundleTime is how long after a bundle's arrival its messages may enter the mailbox. The rest
	// stays with the sender, where a drop or a hold can still reach it.
	BundleTime = 100 * time.Millisecond

	bundleFormat = 0x80 // an envelope begins with another byte
)

// addFollowers adds the messages that may leave together with the first.
func (o *Office) addFollowers(d *Delivery) {
	l, n := d.item.line, d.item.inLine.Next
	if n == nil || d.item.failure.Tries > 0 {
		return
	}
	d.room = maxBundleBytes / d.item.line.outlet.countRivals()
	for room := d.room; n != nil && 1+len(d.followers) < l.window && room > 0; n = n.Next {
		it := n.Value
		// A removal may yet be lost. Then the messages behind it would have overtaken.
		if !it.applied || it.waits || it.leaving {
			break
		}
		d.followers = append(d.followers, it.delivery())
		room -= max(len(it.record), numberSize)
	}
}

// Pack returns the argument of the delivery's call, and the method of its first message. It may run
// beside the methods of the Office.
func (d *Delivery) Pack(r Getter) (method string, arg []byte, _ error) {
	method, first, err := d.encode(r)
	if err != nil {
		return "", nil, err
	}
	size := len(first)
	for i := range d.followers {
		_, next, err := d.followers[i].encode(r)
		if size += len(next); err != nil || size > d.room {
			break // the error shows when that message is the first, unless it was removed
		}
		if i == 0 {
			arg = appendEnvelope([]byte{bundleFormat}, first)
		}
		arg = appendEnvelope(arg, next)
	}
	if arg == nil {
		arg = first
	}
	return method, arg, nil
}

func (d *Delivery) encode(r Getter) (method string, _ []byte, err error) {
	record := d.Record
	if record == nil {
		if record, _, err = r.Get(d.Key()); err != nil {
			return "", nil, err
		}
	}
	e, err := d.Envelope(record)
	return e.Method, e.Encode(), err
}

func appendEnvelope(b, envelope []byte) []byte {
	return append(binary.AppendUvarint(b, uint64(len(envelope))), envelope...)
}

// Unpack decodes what Pack made: at least one envelope. The arguments alias b.
func Unpack(b []byte) (all []Envelope, _ error) {
	if len(b) == 0 || b[0] != bundleFormat {
		e, err := DecodeEnvelope(b)
		return []Envelope{e}, err
	}
	d := decode.Reader{Rest: b[1:]}
	for len(all) == 0 || len(d.Rest) > 0 && len(all) < maxBundle {
		e, err := DecodeEnvelope(d.Bytes())
		if err != nil {
			return nil, err
		}
		all = append(all, e)
	}
	return all, d.End("a bundle of messages")
}

// Report answers a delivery whose first message has a receipt. The zero value says only that.
type Report struct {
	Followers int    // so many of the next messages have a receipt too
	Error     string // of the message after those; empty: it has not failed
	// Used is how much of a bundle the messages that really ran would fill: see Report.AddRun.
	Used time.Duration
}

// AddRun notes that the method of a message has run for a time.
//
// Of the messages of a line that have no receipt, only one bundle can have run on an owner that
// died. Once as much has run again, by count or by time, the others need no probation.
func (r *Report) AddRun(took time.Duration) { r.Used += max(took, BundleTime/maxBundle+1) }

// Settle ends a delivery by its report. It returns how many messages are done, and how often the
// next one has failed if it has failed now.
func (o *Office) Settle(d *Delivery, r Report, now int64, jitter float64) (done, tries int) {
	l, n := d.item.line, min(max(r.Followers, 0), len(d.followers))
	o.finish(d.item)
	for i := range n {
		o.finish(d.followers[i].item)
	}
	l.cleared = min(l.cleared+r.Used, BundleTime)
	l.window = min(4*l.window, maxBundle)
	if n < len(d.followers) {
		l.window = min(2*(n+1), maxBundle) // a slow receiver would get each message many times
		if r.Error != "" {
			tries = o.fail(d.followers[n].item, now, r.Error, jitter)
		}
	}
	o.landed(l)
	return n + 1, tries
}
