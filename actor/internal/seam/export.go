package seam

import (
	"context"
	"time"
)

// ExportKey is the key under which the context of an event has the result of FindLastExport.
type ExportKey struct{}

// FindLastExport returns when an export has last read an R2 bucket in the shard of the event of
// ctx, or the zero time. It knows only the exports since this node has owned the shard.
func FindLastExport(ctx context.Context) time.Time {
	if at, _ := ctx.Value(ExportKey{}).(*time.Time); at != nil {
		return *at
	}
	return time.Time{}
}
