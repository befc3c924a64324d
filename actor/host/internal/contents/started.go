package contents

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"io"

	"github.com/ringfence/ringfence/actor/host/work"
	"github.com/ringfence/ringfence/store/shard"
)

// Nobody can keep Autostart away from a new cluster until an import has ended. So an object that
// has only what its autostart wrote counts as empty. To tell that, the shard.StartedKey of an
// object that was empty holds its fingerprint. Later events pay nothing for it.

// maxPrinted bounds the bytes that a fingerprint reads.
const maxPrinted = 64 << 20

// IsEmpty reports whether the object has nothing that an import would replace.
func (o *Object) IsEmpty() (bool, error) {
	found, err := o.compare(new(Content))
	return found == empty && err == nil, err
}

// Fingerprint returns a hash of the object's contents, followed by one of how far its schedules
// have got. It is empty for an object that is too large.
func (o *Object) Fingerprint() ([]byte, error) {
	data, progress := sha256.New(), sha256.New()
	if whole, err := o.printData(data); !whole {
		return []byte{}, err
	}
	if o.Alarm != nil {
		fmt.Fprintln(data, "alarm", o.Alarm.Scheduled)
	}
	expiry, err := o.Work.Expiry()
	if err != nil {
		return nil, err
	}
	fmt.Fprintln(data, "expiry", expiry)
	err = o.Work.EachSchedule("", func(p work.Planned) bool {
		fmt.Fprintf(data, "%q %q %x %d %q %q\n", p.Name, p.Method, p.Arg, p.When.At, p.When.Spec,
			p.When.Zone)
		fmt.Fprintln(progress, p.For)
		return true
	})
	return progress.Sum(data.Sum(nil)), err
}

// printData writes what undoStart would remove to a hash. It leaves out what changes without a
// method's write: the state version, and the records that fire.
func (o *Object) printData(hash io.Writer) (whole bool, _ error) {
	room, id, version := maxPrinted, o.Work.ID, o.recordKey(shard.MetaState, "")
	for _, in := range append(shard.RecordRanges(id.Class, id.Key, shard.Rewound),
		shard.PrefixRange(o.itemKey(""))) {
		for from, more := in.Start, true; more; {
			ws, err := o.Work.List(from, in.End, fewKeys)
			if err != nil || room < 0 {
				return false, err
			}
			for _, w := range ws {
				if !shard.IsRecord(w.Key, shard.Fires) && !bytes.Equal(w.Key, version) {
					fmt.Fprintf(hash, "%q %x\n", w.Key, sha256.Sum256(w.Value))
				}
				from, room = append(w.Key, 0), room-len(w.Key)-len(w.Value)
			}
			more = len(ws) == fewKeys
		}
	}
	return true, nil
}

func (o *Object) startedKey() []byte { return shard.StartedKey(o.Work.ID.Class, o.Work.ID.Key) }

// compareStarted is compare, but also finds an object that has only what its autostart wrote.
func (o *Object) compareStarted(c *Content) (match, error) {
	found, err := o.compare(c)
	if err != nil || found == empty || c.Follows || o.Waiting > 0 {
		return found, err
	}
	then, _, err := o.Work.Get(o.startedKey())
	if len(then) != 2*sha256.Size {
		return found, err
	}
	now, err := o.Fingerprint()
	switch {
	case err != nil || !bytes.HasPrefix(now, then[:sha256.Size]):
		return found, err
	case found == equal && !c.continues() && !bytes.Equal(now, then):
		return equal, nil // its cron has run here, and the file's next time would repeat that run
	}
	return onlyStarted, nil
}

// undoStart returns the writes that remove what the autostart wrote. Receipts and sockets stay.
func (o *Object) undoStart() ([]shard.Write, error) {
	b := o.removeData(shard.Rewound)
	b.add(o.Work.DropHold())
	b.keys = append(b.keys, shard.Write{Key: o.startedKey(), Value: []byte{}})
	return b.writes()
}
