package sqlite

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/ringfence/ringfence/actor"
)

// countedPages notes the number of pages of each write.
type countedPages struct {
	actor.PageBackend
	writes []int
}

func (c *countedPages) WritePages(_ context.Context, entries []actor.Entry) error {
	c.writes = append(c.writes, len(entries))
	return nil
}

func TestAnotherHostGetsADraftInOneWriteOrNotAtAll(t *testing.T) {
	ctx, pages := t.Context(), new(countedPages)
	host, two := hostOf(pages), make([]actor.Entry, 2)

	for _, failure := range []error{errors.New("the draft is lost"), nil} {
		err := host.WriteWhole(ctx, 1, 0, func() error {
			return errors.Join(host.WritePages(ctx, two), host.WritePagesOver(ctx, two, true), failure)
		})
		if !errors.Is(err, failure) {
			t.Errorf("got %v, want %v", err, failure)
		}
	}

	if err := host.WritePages(ctx, two); err != nil || !slices.Equal(pages.writes, []int{4, 2}) {
		t.Errorf("the writes have %v pages, %v", pages.writes, err)
	}
}
