package work

import (
	"slices"
	"testing"

	"github.com/ringfence/ringfence/actor/host/post"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
)

func (s state) receive(from ring.ShardID, count byte) {
	s[string(post.ReceiptsKey(s.object().ID, post.Origin{Shard: from}))] = []byte{count}
}

// expiredReceiver has had messages from two shards, and has expired at 10.
func expiredReceiver() state {
	s := state{}
	s.receive(1, 1)
	s.receive(2, 1)
	s.apply(s.object().ExpireReceipts(10))
	return s
}

func TestReceiptsGoAWeekAfterTheLastExpiry(t *testing.T) {
	s := expiredReceiver()
	s.apply(s.object().ExpireReceipts(20))
	s.apply(s.object().SweepReceipts(10 + ReceiptsLife)) // it was in the mailbox already
	due := s.due(shard.PartReceipts)
	if !slices.Equal(due, []int64{20 + ReceiptsLife}) || len(s) != 4 {
		t.Errorf("due at %v: %q", due, s)
	}
	s.apply(s.object().SweepReceipts(20 + ReceiptsLife))
	s.apply(s.object().ExpireReceipts(30 + ReceiptsLife))
	if len(s) > 0 {
		t.Errorf("left: %q", s)
	}
}

func TestDeletionRemovesExpiredReceipts(t *testing.T) {
	s := expiredReceiver()
	s.apply(s.object().RemovalOfReceipts())
	if len(s) > 0 {
		t.Errorf("left: %q", s)
	}
}

func keepsNewReceipts() bool {
	s := expiredReceiver()
	s.receive(2, 2)
	s.receive(3, 1)
	s.apply(s.object().SweepReceipts(10 + ReceiptsLife))
	return len(s) == 2
}

func TestAnObjectThatComesBackKeepsItsNewReceipts(t *testing.T) {
	if !keepsNewReceipts() {
		t.Error("want only the two receipts from after the expiry")
	}
}

// Without the record that lists them, nobody would find the pages.
func TestPagesOfReceiptsStayTogether(t *testing.T) {
	s := expiredReceiver()
	s[string(post.ReceiptsKey(s.object().ID, post.Origin{Shard: 1}))+"page"] = []byte{1}
	s.apply(s.object().SweepReceipts(10 + ReceiptsLife))
	if len(s) != 2 {
		t.Errorf("want the new page and its record: %q", s)
	}
}
