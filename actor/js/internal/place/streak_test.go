package place

import "testing"

func TestInstanceIsAloneUntilAnotherSteps(t *testing.T) {
	var s Streak
	for _, instance := range []int{1, 2, 1} {
		for i := range aloneSteps {
			if s.Add(instance) {
				t.Fatalf("instance %d is alone at its step %d", instance, i+1)
			}
		}
		if !s.Add(instance) || !s.Add(instance) {
			t.Fatalf("instance %d is not alone after its streak", instance)
		}
	}

	s.Forbid()
	for range 2 * aloneSteps {
		if s.Add(3) {
			t.Fatal("an instance is alone after Forbid")
		}
	}
}
