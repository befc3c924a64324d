// The race detector makes pools drop what they are given.
//go:build !race

package client_test

import (
	"math"
	"runtime"
	"testing"
)

// An echo is encoded, read from the connection and decoded, once in each direction. Only a frame
// above 4 MiB gets a send buffer of its own.
func TestEchoAllocatesSixCopies(t *testing.T) {
	ref := dialScribbler(t)
	for size, want := range map[int]float64{200_000: 6, 1_000_000: 6, 3_000_000: 6, 6_000_000: 7} {
		data := make([]byte, size)
		for _, c := range []struct {
			method     string
			arg, reply any
		}{{"Echo", data, new([]byte)}, {"Return", parcel{"p", data}, new(parcel)}} {
			least := math.Inf(1) // a collection may empty the pools
			for range 6 {
				var before, after runtime.MemStats
				runtime.ReadMemStats(&before)
				if err := ref.Call(t.Context(), c.method, c.arg, c.reply); err != nil {
					t.Fatal(err)
				}
				runtime.ReadMemStats(&after)
				least = min(least, float64(after.TotalAlloc-before.TotalAlloc)/float64(size))
			}
			if least > want+0.5 {
				t.Errorf("%s of %d bytes: %.1f copies, want %v", c.method, size, least, want)
			}
		}
	}
}
