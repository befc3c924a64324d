package sqlite

import (
	"context"
	"errors"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/internal/seam"
)

func hostOf(pages actor.PageBackend) seam.SQL {
	if h, ok := pages.(seam.SQL); ok {
		return h
	}
	return pagesOnly{pages}
}

// pagesOnly is a host of another program, which has no more than actor.PageBackend. A step must fit
// into a batch there, and every deadline counts as the method's own.
type pagesOnly struct{ actor.PageBackend }

func (pagesOnly) WriteScratch(context.Context, []actor.Entry) error {
	return actor.ErrBatchTooLarge
}
func (pagesOnly) DropScratch(context.Context) error           { return nil }
func (pagesOnly) Event(context.Context) (uint32, time.Time)   { return 1, time.Time{} }
func (pagesOnly) Running(uint32) bool                         { return true }
func (pagesOnly) AbortIfWritten(context.Context, error) error { return nil }
func (pagesOnly) Fail(_ string, cause error) error            { return cause }
func (pagesOnly) GuardDeadline()                              {}
func (pagesOnly) Untimed(context.Context) func()              { return func() {} }
func (pagesOnly) MaySync(context.Context) bool                { return false }
func (pagesOnly) Moving() <-chan struct{}                     { return nil }
func (pagesOnly) NewFormats() bool                            { return false }
func (pagesOnly) MayOverflow() bool                           { return false }
func (pagesOnly) ExceedBound(context.Context, error)          {}
func (pagesOnly) LackSpace(context.Context)                   {}
func (pagesOnly) BeginOvertime(context.Context)               {}
func (pagesOnly) InOvertime(context.Context) bool             { return false }
func (pagesOnly) Notice(string)                               {}

func (pagesOnly) WriteWhole(context.Context, int, int, func() error) error {
	return actor.ErrBatchTooLarge
}

func (p pagesOnly) TryPages(ctx context.Context, entries []actor.Entry) error {
	return p.WritePages(ctx, entries)
}

func (p pagesOnly) WritePagesOver(ctx context.Context, entries []actor.Entry, _ bool) error {
	return p.WritePages(ctx, entries)
}

func (pagesOnly) Begin(context.Context) (actor.Savepoint, error) {
	return nil, errors.New("sqlite: this host does not support BEGIN: use Storage.Transaction")
}
