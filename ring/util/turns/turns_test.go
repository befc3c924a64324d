package turns

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestKeysGetEqualSharesOfCost(t *testing.T) {
	var q Queue[int64, int]
	q.order.clock = math.MaxInt64 - 500
	for _, cost := range []int64{100, 10, 1} {
		for i := range 2000 {
			q.Push(cost, i, cost)
		}
	}
	served := map[int64]int{}
	for range 1110 {
		_, next, _ := q.Peek()
		key, i, _ := q.Pop()
		if i != served[key] || i != next {
			t.Fatalf("key %d: item %d after %d others; Peek said %d", key, i, served[key], next)
		}
		served[key]++
	}
	if served[100] != 10 || served[10] != 100 || q.LenOf(1) != 1000 || q.CostOf(10) != 19_000 {
		t.Errorf("served %v", served)
	}
	if n := len(q.Drop(100)) + len(q.Drop(10)); n != 3890 || q.Len() != 1000 || q.Cost() != 1000 {
		t.Errorf("dropped %d; %d are left, which cost %d", n, q.Len(), q.Cost())
	}
}

func TestNewKeysStarveNobody(t *testing.T) {
	var o Order[int]
	o.Add(-1, 50)
	for i := range 50 {
		o.Add(i, 0)
		o.Pop()
	}
	if o.Has(-1) {
		t.Error("the expensive turn still waits")
	}
}

func TestOrderAgainstSortedList(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	var o Order[int]
	var keys []int
	ends, clock := map[int]int{}, 0
	for range 20_000 {
		key, cost := rng.IntN(50), 1+rng.IntN(9)
		switch rng.IntN(5) {
		case 0:
			o.Remove(key)
			keys = slices.DeleteFunc(keys, func(k int) bool { return k == key })
		case 1:
			got, ok := o.Pop()
			if ok != (len(keys) > 0) || ok && got != keys[0] {
				t.Fatalf("got %d, %v; want the first of %v", got, ok, keys)
			} else if ok {
				keys, clock = keys[1:], ends[got]
			}
		default:
			o.Add(key, int64(cost))
			if !slices.Contains(keys, key) {
				keys, ends[key] = append(keys, key), clock+cost
				slices.SortStableFunc(keys, func(a, b int) int { return ends[a] - ends[b] })
			}
		}
	}
}

func TestCalmQueueDoesNotAllocate(t *testing.T) {
	var q Queue[int, int]
	key := 0
	if n := testing.AllocsPerRun(100, func() { key++; q.Push(key, 0, 1); q.Pop() }); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

func TestKeysThatKeepTheirPlacesLeaveRoom(t *testing.T) {
	got, all := make([]int, 9), 0
	for i := range got {
		for ; HasRoom(got[i], all, 64); all++ {
			got[i]++
		}
	}
	if want := []int{64, 64, 32, 16, 8, 4, 2, 2, 2}; !slices.Equal(got, want) {
		t.Errorf("places %v, want %v", got, want)
	}
}
