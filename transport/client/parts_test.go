package client_test

import (
	"bytes"
	"context"
	"log/slog"
	"math/rand/v2"
	"strconv"
	"sync"
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node"
	"github.com/ringfence/ringfence/transport/client"
)

type noise struct{}

func (*noise) Make(_ context.Context, size int) ([]byte, error) { return makeNoise(size), nil }

func makeNoise(size int) []byte {
	b := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{byte(size)}).Read(b) // which never fails
	return b
}

func TestLargeResultsArriveWholeSideBySide(t *testing.T) {
	addr, stop := runNode(node.Config{Data: t.TempDir(), Listen: "127.0.0.1:0", Shards: 1,
		Logger: slog.New(slog.DiscardHandler)},
		actor.Define("Noise", func(context.Context, *actor.State) (*noise, error) {
			return new(noise), nil
		}))
	defer stop()
	c, err := client.Dial(t.Context(), []string{addr}, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()

	const head = 5 // of a byte string
	var calls sync.WaitGroup
	for _, size := range []int{1, 2<<20 - head, 2<<20 - head + 1, 3<<20 - head, 3 << 20, 5e6} {
		calls.Go(func() {
			var got []byte
			err := c.Object("Noise", strconv.Itoa(size)).Call(t.Context(), "Make", size, &got)
			if err != nil || !bytes.Equal(got, makeNoise(size)) {
				t.Errorf("%d of %d bytes have arrived, or other ones: %v", len(got), size, err)
			}
		})
	}
	calls.Wait()
}
