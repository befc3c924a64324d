package cmdtest

import (
	"os"
	"testing"
)

// Unsetenv removes a variable until the test ends.
func Unsetenv(t *testing.T, name string) {
	t.Setenv(name, "")
	if err := os.Unsetenv(name); err != nil {
		t.Fatal(err)
	}
}
