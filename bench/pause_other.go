//go:build !linux

package bench

import (
	"context"
	"time"

	"github.com/ringfence/ringfence/ring/util/sleep"
)

// pause waits for d.
func pause(ctx context.Context, d time.Duration) { sleep.For(ctx, d) }
