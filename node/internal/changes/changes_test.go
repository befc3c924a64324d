package changes

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/node/access"
	"github.com/ringfence/ringfence/transport/tcp"
)

func TestAFloodHidesNoOtherChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		l := New(slog.New(slog.NewTextHandler(&out, nil)))
		ann := access.Peer{Principal: tcp.Principal{Role: "admin", Name: "ann"},
			Addr: "192.0.2.1:5"}
		ctx := access.WithPeer(t.Context(), ann)
		for i := range 1000 {
			l.Note(ctx, "import", fmt.Sprint("Map/", i))
			l.Note(ctx, "leave", "")
		}
		l.Note(ctx, "delete", "Map/a")
		time.Sleep(Period)
		l.Note(ctx, "import", "Map/last")
		ann.IsMember = true
		l.Note(access.WithPeer(ctx, ann), "forwarded", "")
		l.Note(t.Context(), "own", "")
		for text, want := range map[string]int{"action=import": MaxLines + 2, "action=leave": 1,
			"action=delete by=admin/ann from=192.0.2.1:5 subject=Map/a": 1,
			"not logged one by one": 1,
			"Map/last":              1, "forwarded": 0, "action=own": 0} {
			if got := strings.Count(out.String(), text); got != want {
				t.Errorf("%q is logged %d times, want %d", text, got, want)
			}
		}
	})
}
