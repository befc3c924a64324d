package sqlite

import (
	"context"
	"errors"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/internal/seam"
	"github.com/ringfence/ringfence/actor/sqlite/pagefile"
)

func hostOf(pages actor.PageBackend) seam.SQL {
	if h, ok := pages.(seam.SQL); ok {
		return h
	}
	return &pagesOnly{PageBackend: pages}
}

// pagesOnly is a host of another program, which has no more than actor.PageBackend. A step must fit
// into a batch there, and every deadline counts as the method's own.
type pagesOnly struct {
	actor.PageBackend
	whole *[]actor.Entry // collects the pages of WriteWhole; guarded by DB.mu
}

func (*pagesOnly) DropScratch(context.Context) error           { return nil }
func (*pagesOnly) Event(context.Context) (uint32, time.Time)   { return 1, time.Time{} }
func (*pagesOnly) Running(uint32) bool                         { return true }
func (*pagesOnly) AbortIfWritten(context.Context, error) error { return nil }
func (*pagesOnly) Fail(_ string, cause error) error            { return cause }
func (*pagesOnly) GuardDeadline()                              {}
func (*pagesOnly) Untimed(context.Context) func()              { return func() {} }
func (*pagesOnly) MaySync(context.Context) bool                { return false }
func (*pagesOnly) Moving() <-chan struct{}                     { return nil }
func (*pagesOnly) ExceedBound(context.Context, error)          {}
func (*pagesOnly) LackSpace(context.Context)                   {}
func (*pagesOnly) BeginOvertime(context.Context)               {}
func (*pagesOnly) InOvertime(context.Context) bool             { return false }
func (*pagesOnly) Notice(string)                               {}

// WriteWhole stores all pages with one call, because such a host cannot take a part back.
func (p *pagesOnly) WriteWhole(ctx context.Context, bytes, _ int, write func() error) error {
	if bytes > maxPages*pagefile.PageSize {
		return actor.ErrBatchTooLarge
	}

	var all []actor.Entry
	p.whole = &all
	err := write()
	p.whole = nil
	if err != nil {
		return err
	}
	return p.WritePages(ctx, all)
}

func (p *pagesOnly) WritePages(ctx context.Context, entries []actor.Entry) error {
	if p.whole != nil {
		*p.whole = append(*p.whole, entries...)
		return nil
	}
	return p.PageBackend.WritePages(ctx, entries)
}

func (p *pagesOnly) TryPages(ctx context.Context, entries []actor.Entry) error {
	return p.WritePages(ctx, entries)
}

func (p *pagesOnly) WritePagesOver(ctx context.Context, entries []actor.Entry, _ bool) error {
	return p.WritePages(ctx, entries)
}

func (*pagesOnly) Begin(context.Context) (actor.Savepoint, error) {
	return nil, errors.New("sqlite: this host does not support BEGIN: use Storage.Transaction")
}
