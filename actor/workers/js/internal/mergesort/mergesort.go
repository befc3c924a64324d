package mergesort

import "slices"

const (
	fewestForRuns  = 16 // shorter arrays are not searched for an ordered beginning
	fewestToDivide = 64
)

// Array sorts like Array.prototype.sort. goesBefore gets a later element and an earlier one.
func Array[T any](items []T, goesBefore func(later, earlier T) bool) {
	if len(items) >= fewestToDivide {
		half := len(items) / 2
		Array(items[:half], goesBefore)
		Array(items[half:], goesBefore)
		if goesBefore(items[half], items[half-1]) {
			merge(items, half, goesBefore)
		}
		return
	}

	sorted := 1
	if len(items) >= fewestForRuns {
		sorted = orderRun(items, goesBefore)
	}
	for ; sorted < len(items); sorted++ {
		insert(items[:sorted+1], goesBefore)
	}
}

// orderRun returns the length of the ascending or descending beginning, and makes it ascend.
func orderRun[T any](items []T, goesBefore func(later, earlier T) bool) int {
	descends, n := goesBefore(items[1], items[0]), 2
	for n < len(items) && goesBefore(items[n], items[n-1]) == descends {
		n++
	}
	if descends {
		slices.Reverse(items[:n])
	}
	return n
}

// insert moves the last item to its place among the others, which are sorted.
func insert[T any](items []T, goesBefore func(later, earlier T) bool) {
	last := items[len(items)-1]
	low, high := 0, len(items)-1
	for low < high {
		if middle := (low + high) / 2; goesBefore(last, items[middle]) {
			high = middle
		} else {
			low = middle + 1
		}
	}
	copy(items[low+1:], items[low:])
	items[low] = last
}

// TypedArray sorts like the method of typed arrays, which only merges.
func TypedArray[T any](items []T, goesBefore func(later, earlier T) bool) {
	if half := len(items) / 2; half > 0 {
		TypedArray(items[:half], goesBefore)
		TypedArray(items[half:], goesBefore)
		merge(items, half, goesBefore)
	}
}

func merge[T any](items []T, half int, goesBefore func(later, earlier T) bool) {
	left, right := slices.Clone(items[:half]), items[half:]
	for i := 0; len(left) > 0; i++ {
		if len(right) > 0 && goesBefore(right[0], left[0]) {
			items[i], right = right[0], right[1:]
		} else {
			items[i], left = left[0], left[1:]
		}
	}
}
