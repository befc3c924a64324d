package slowtest

import (
	"math/rand/v2"
	"slices"
	"testing"
)

const (
	// Enabled reports whether slow tests are on.
	Enabled = on
	// Instrumented reports whether the build has the race detector or the check of locks.
	Instrumented = instrumented
)

// Only skips a test unless slow tests are on.
func Only(t testing.TB) {
	t.Helper()
	if !on {
		t.Skip("slow: run with -tags slow")
	}
}

// Step is like Only, and assigns the test to a step of .ci/run, which provides what it needs.
// The runner reads the name from the source. So it must be a literal, and the call must be in the
// test or in a plain function of the package's test files.
func Step(t testing.TB, name string) {
	t.Helper()
	if !on {
		t.Skip("slow: run with .ci/run " + name)
	}
}

// Pick returns the size of a test, such as its number of seeds: the large one with the tag long.
// With the race detector or the check of locks it is always the quick size, because each repetition
// takes up to ten times as long.
func Pick[T any](quick, large T) T {
	if long && !instrumented {
		return large
	}
	return quick
}

// Sample returns the cases that a test tries, in order: k of the numbers from 1 to n, or all of
// them at the large size. The same n gives the same sample.
func Sample(n, k int) []int {
	cases := rand.New(rand.NewPCG(uint64(n), 0)).Perm(n)[:min(Pick(k, n), n)]
	for i := range cases {
		cases[i]++
	}
	slices.Sort(cases)
	return cases
}
