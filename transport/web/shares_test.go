package web

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/ringfence/ringfence/transport"
)

// In whatever order their pieces come, all messages become whole within the budget.
func TestLargeMessagesNeverWaitForEachOtherForever(t *testing.T) {
	type message struct {
		share
		size int
	}
	for seed := range uint64(30) {
		random := rand.New(rand.NewPCG(seed, 0))
		room := (120 + random.IntN(400)) << 20
		var open []*message
		for range 1 + random.IntN(40) {
			open = append(open, &message{size: min(transport.MaxWideMessage, (2+random.IntN(50))<<20)})
		}
		advance := func(i int) bool {
			m, all := open[i], shares{room: room}
			if m.held == m.size {
				room, open = room+m.held, slices.Delete(open, i, i+1)
				return true
			}
			for _, other := range open {
				all.count(&other.share)
			}
			m.wants = 1 << 20
			all.grant(&m.share)
			if all.room < 0 {
				t.Fatalf("seed %d: the budget is exceeded by %d bytes", seed, -all.room)
			}
			room = all.room
			return m.wants == 0
		}
		for len(open) > 0 {
			if !slices.ContainsFunc(random.Perm(len(open)), advance) {
				t.Fatalf("seed %d: %d messages wait for each other", seed, len(open))
			}
		}
	}
}
