package gossip

import (
	"strings"
	"testing"

	"github.com/ringfence/ringfence/ring"
)

// withFormat configures a member of one cluster.
func withFormat(format, floor ring.Format) func(*Config) {
	return func(c *Config) {
		c.Meta.Cluster = ring.ClusterID{1}
		c.Meta.Formats, c.Meta.Floor = format, floor
	}
}

func TestReturningMemberBelowTheFloorIsToldTheRemedy(t *testing.T) {
	for floor, remedy := range map[ring.Format]string{
		ring.Format070: "stop all nodes, then start the new binary everywhere",
		ring.Format080: "start that node with the new binary",
	} {
		g := start(t, 1, withFormat(ring.Format080, floor))
		old := start(t, 2, withFormat(floor-1, 0), g.Addr())
		see(t, old, "the refusal", func(View) bool { return old.JoinError() != nil })
		if err := old.JoinError(); !strings.Contains(lastLine(err), remedy) {
			t.Errorf("floor %d: %v", floor, err)
		}
		if f, isHeard := g.Format(2, 20); !isHeard || f != floor-1 {
			t.Errorf("floor %d: the refused node has format %d, %v", floor, f, isHeard)
		}

		start(t, 3, withFormat(floor, 0), g.Addr())
		see(t, g, "the member at the floor", has(1, 3))
	}
}

func TestMemberBelowTheFloorIsToldNoState(t *testing.T) {
	old := start(t, 1, withFormat(ring.Format070-1, 0))
	g := start(t, 2, withFormat(ring.Format080, ring.Format070), old.Addr())
	<-g.SeedsTried()
	if !has(1)(old.View()) || !has(2)(g.View()) || g.JoinError() == nil {
		t.Errorf("they see %v and %v: %v", ids(old.View()), ids(g.View()), g.JoinError())
	}
}

// 0.7.0 reads the two bytes as its own format and one more than that of all members.
func TestFormatsAreAnnouncedAsTheLastReleaseReadsThem(t *testing.T) {
	b, err := Meta{Formats: ring.Format080, Floor: ring.Format070}.encode()
	if err != nil || !strings.HasSuffix(string(b), "\x09\x09") {
		t.Errorf("%q, %v", b, err)
	}
}

func FuzzReadLoneNode(f *testing.F) {
	f.Add([]byte("\xf4\x09ringfence\x09\x82\xa4Algo\x00\xa3Buf\xa3\x00\x0d\x04"))
	f.Add([]byte("\xf4\x09ringfence\x09\x81\xa3Buf\xdb\xff\xff\xff\xff"))
	f.Fuzz(func(t *testing.T, b []byte) { readLoneNode(strings.NewReader(string(b))) })
}
