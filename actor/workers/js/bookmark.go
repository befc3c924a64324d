package js

import (
	"context"
	"time"

	"github.com/ringfence/ringfence/actor/internal/seam"
	"github.com/ringfence/ringfence/actor/workers/js/engine"
)

// findBookmark asks the host for a bookmark.
type findBookmark func(context.Context, seam.Script) (string, error)

// bookmarkFuncs begin sections, so no other event or timer writes before the code has its bookmark.
var bookmarkFuncs = map[string]stepFunc{
	"currentBookmark": func(s *step, a engine.Args) (any, error) {
		return nil, s.askBookmark(a, func(ctx context.Context, h seam.Script) (string, error) {
			return h.CurrentBookmark(ctx)
		})
	},
	"bookmarkForTime": func(s *step, a engine.Args) (any, error) {
		at := time.UnixMilli(int64(a.Number(2)))
		return nil, s.askBookmark(a, func(ctx context.Context, h seam.Script) (string, error) {
			return h.BookmarkForTime(ctx, at)
		})
	},
	"restoreNextSession": func(s *step, a engine.Args) (any, error) {
		bookmark := a.Text(2)
		return nil, s.askBookmark(a, func(ctx context.Context, h seam.Script) (string, error) {
			return h.RestoreNextSession(ctx, bookmark)
		})
	},
}

// askBookmark begins an operation. a begins with its number, and that of its instance.
func (s *step) askBookmark(a engine.Args, find findBookmark) error {
	if err := s.owns(a.Int(1)); err != nil {
		return err
	}

	op, err := s.begin(a)
	if err == nil {
		s.sections = append(s.sections, section{op, bookmarking, find})
	}
	return err
}

func (sc *scope) bookmark(ctx context.Context, find findBookmark) (string, error) {
	sc.beginBatch() // the host submits the batch
	return find(ctx, sc.in.object.host)
}
