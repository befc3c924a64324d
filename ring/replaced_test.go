package ring

import (
	"slices"
	"testing"
)

func TestListOfReplacedNodesKeepsTheNewestThatWereMeantToStay(t *testing.T) {
	q := NewSequencer(SequencerConfig{})
	for id := range NodeID(maxReplaced + 2) {
		q.noteReplaced(Member{ID: id + 1, State: Up})
	}
	q.noteReplaced(Member{ID: 9999, State: Leaving})

	before := q.Replaced()
	if len(before) != maxReplaced || before[0] != 3 || slices.Contains(before, 9999) {
		t.Fatalf("got %d entries, from %v to %v", len(before), before[0], before[len(before)-1])
	}

	q.KeepOut(3)
	if q.Replaced()[0] != 4 || before[0] != 3 {
		t.Errorf("the list begins with %v, and the driver's with %v", q.Replaced()[0], before[0])
	}
}

// A node that crashed before storing its first ring asks to be admitted again with the same ID.
func TestNodeThatIsAdmittedAgainIsNoLongerReplaced(t *testing.T) {
	r, err := First(ClusterID{1}, []Member{{ID: 1, Addr: "a:1"}}, 4, 3)
	if err != nil {
		t.Fatal(err)
	}
	q := NewSequencer(SequencerConfig{})
	q.Committed(0, r)
	q.SetReplaced([]NodeID{2, 3})

	_, err = q.Admit(Member{ID: 2, Addr: "b:1"}, "")
	if err != nil || !slices.Equal(q.Replaced(), []NodeID{3}) {
		t.Errorf("got the list %v and error %v, want only node 3", q.Replaced(), err)
	}
}
