package bucket_test

import (
	"testing"
	"time"

	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store/backup/bucket"
	"github.com/ringfence/ringfence/store/backup/bucket/s3test"
	"github.com/ringfence/ringfence/store/backup/internal/transfer"
)

// The kernel takes this upload at once, and needs twice the quiet time to send it.
func TestDrainingSendBufferIsProgress(t *testing.T) {
	slowtest.Only(t)
	s := s3test.Serve(t, bucket.NewMemory())
	s.SetRate(200 << 10)
	ctx, stop := transfer.Watch(t.Context(), 5*time.Second)
	defer stop()
	if err := s.Bucket().Put(ctx, "a", make([]byte, 2<<20)); err != nil {
		t.Fatal(err)
	}
}
