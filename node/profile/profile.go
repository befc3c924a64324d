package profile

import (
	"bytes"
	"context"
	"fmt"
	"runtime"
	"runtime/pprof"
	"time"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/transport"
)

// Request is the name of the request. Its body is a Query, and its response a Result.
const Request = "profile"

// MaxDuration leaves a request the time to encode and send its profiles.
const MaxDuration = transport.MaxAttemptTimeout - 15*time.Second

// Query says for how long the CPU is sampled.
type Query struct {
	Duration time.Duration `msgpack:"duration"`
}

// Result has the profiles of a node's process, in pprof's format.
type Result struct {
	Node ring.NodeID `msgpack:"node"`
	CPU  []byte      `msgpack:"cpu"`
	Heap []byte      `msgpack:"heap"`
}

// Handler returns the handler of Request.
func Handler(node ring.NodeID) func(context.Context, []byte) ([]byte, error) {
	return func(ctx context.Context, body []byte) ([]byte, error) {
		var q Query
		if err := transport.DecodeBody(body, &q); err != nil {
			return nil, err
		}
		if q.Duration <= 0 || q.Duration > MaxDuration {
			return nil, fmt.Errorf("cannot profile for %v: want above 0, and at most %v", q.Duration,
				MaxDuration)
		}

		var cpu, heap bytes.Buffer
		if err := sampleCPU(ctx, &cpu, q.Duration); err != nil {
			return nil, err
		}

		runtime.GC() // a heap profile is as old as the last collection
		if err := pprof.WriteHeapProfile(&heap); err != nil {
			return nil, err
		}
		return msgpack.Marshal(Result{Node: node, CPU: cpu.Bytes(), Heap: heap.Bytes()})
	}
}

func sampleCPU(ctx context.Context, to *bytes.Buffer, d time.Duration) error {
	if err := pprof.StartCPUProfile(to); err != nil {
		return fmt.Errorf("%w; try again when the other profile has ended", err)
	}
	defer pprof.StopCPUProfile()

	if err := sleep.For(ctx, d); err != nil {
		return fmt.Errorf("the node is stopping, or the request has ended: %w", err)
	}
	return nil
}
