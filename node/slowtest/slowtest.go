package slowtest

import "testing"

// Only skips a test unless slow tests are on.
func Only(t testing.TB) {
	t.Helper()
	if !on {
		t.Skip("slow: run with -tags slow")
	}
}

// Pick returns the size of a test, such as its number of seeds. With the race detector or the check
// of locks it is always the quick size, because each repetition takes up to ten times as long.
func Pick[T any](quick, slow T) T {
	if on && !instrumented {
		return slow
	}
	return quick
}
