package host

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"testing"

	"github.com/ringfence/ringfence/actor/host/tail"
)

func TestRecordsNameTheFacet(t *testing.T) {
	inTree(t, Options{}, func(t *testing.T, w *tree) {
		read := func() (all []string) {
			a, err := w.h.Tail().Read(t.Context(), &tail.Question{Reader: "test"})
			if err != nil {
				t.Fatal(err)
			}
			for _, r := range a.Records {
				for _, l := range r.Logs {
					all = append(all, fmt.Sprint(r.Facet, " ", r.Kind, " ", l.Msg))
				}
			}
			return all
		}
		read()

		var log *slog.Logger
		say := func(ctx context.Context, p *probe) (string, error) {
			log = p.s.Logger()
			log.InfoContext(ctx, "within")
			return "", nil
		}
		w.run("", say, "")
		w.run("ab", say, "")
		log.Error("outside")

		want := []string{"[] call within", "[a b] call within", "[a b] task outside"}
		if got := read(); !slices.Equal(got, want) {
			t.Errorf("the tail has %q, want %q", got, want)
		}
	})
}
