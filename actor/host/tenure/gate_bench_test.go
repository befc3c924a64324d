package tenure

import (
	"fmt"
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/store/shard"
)

// BenchmarkHeld runs one event while many replies are waiting at the gate. The cost must not grow
// with the number of replies.
func BenchmarkHeld(b *testing.B) {
	for _, depth := range []uint64{1, 1000, 10_000} {
		b.Run(fmt.Sprint(depth), func(b *testing.B) {
			t := New(1, nil)
			p := &Policy{Mailbox: 1 << 20, MailboxBytes: 1 << 30, HeldBytes: 1 << 30, IdleTicks: 1}
			id := actor.ID{Class: "C", Key: "k"}
			writes := []shard.Write{{Key: []byte("n"), Value: []byte("x")}}
			var buf [8]Action
			for n := uint64(1); b.Loop(); n++ {
				ev := t.Deliver(buf[:0], &Event{Object: id, Bytes: 1}, p)[0].Event
				t.Ended(buf[:0], ev, End{Writes: writes})
				if n > depth {
					t.Applied(buf[:0], n-depth)
				}
			}
		})
	}
}
