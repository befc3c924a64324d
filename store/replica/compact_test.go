package replica

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
)

// No time passes during these writes, so no regular check truncates the log.
func TestOwnerTruncatesABurstEarly(t *testing.T) {
	const limit = 1 << 20
	for name, c := range map[string]struct {
		isCut, keepsLogs bool
		want             error
	}{
		"all replicas have it": {want: ErrTruncated},
		"a replica lacks it":   {isCut: true},
		"a backup may lack it": {keepsLogs: true},
	} {
		t.Run(name, func(t *testing.T) {
			set := func(cfg *DriverConfig) { cfg.LogBytes, cfg.KeepLogs = limit, c.keepsLogs }
			withTrio(t, set, func(trio *trio) {
				t := trio.t
				trio.cut(3, c.isCut)
				first := trio.position(0)
				for range 12 {
					trio.write(0, kv("k", strings.Repeat("x", limit/4)))
					synctest.Wait()
				}

				_, _, err := trio.ReadLog(t.Context(), 0, first, first.Index+1, limit)
				if !errors.Is(err, c.want) {
					t.Errorf("reading the first entry: got %v, want %v", err, c.want)
				}
			})
		})
	}
}
