//go:build slow

package local

import (
	"os"
	"testing"
	"time"
)

func TestProcessCPU(t *testing.T) {
	before, err := processCPU(os.Getpid())
	if err != nil {
		t.Fatal(err)
	}
	for began := time.Now(); ; { // until it has used one more tick
		after, err := processCPU(os.Getpid())
		if err != nil || after < before || time.Since(began) > 20*time.Second {
			t.Fatalf("%v, then %v (%v)", before, after, err)
		}
		if after > before {
			break
		}
	}
	if _, err := processCPU(1 << 30); err == nil {
		t.Error("the CPU time of no process")
	}
}
