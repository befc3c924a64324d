package shard

import (
	"testing"

	"github.com/ringfence/ringfence/ring"
)

var someRewind = Rewind{Cluster: ring.ClusterID{1, 15: 2}, Moment: "7-12", From: "ann", Token: 300,
	Number: 4, Undo: "7-90"}

func TestRewindRecord(t *testing.T) {
	for _, want := range []Rewind{someRewind, {Moment: "7-12", Token: 300, Job: "a-b"},
		{Moment: "7-12", Token: 300, Promise: "7-20-undo", Version: "ab12"}} {
		b := AppendRewind(nil, want)
		if got, err := DecodeRewind(b); err != nil || got != want {
			t.Errorf("got %+v, %v", got, err)
		}
		for n := range b {
			if got, err := DecodeRewind(b[:n]); err == nil {
				t.Errorf("the first %d bytes give %+v", n, got)
			}
		}
	}
}

func FuzzDecodeRewind(f *testing.F) {
	f.Add(AppendRewind(nil, someRewind))
	f.Fuzz(func(t *testing.T, b []byte) {
		r, err := DecodeRewind(b)
		if err != nil {
			return
		}
		if again, err := DecodeRewind(AppendRewind(nil, r)); err != nil || again != r {
			t.Errorf("%+v comes back as %+v, %v", r, again, err)
		}
	})
}
