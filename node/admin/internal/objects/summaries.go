package objects

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/alarm"
	"github.com/ringfence/ringfence/actor/host/stored"
	"github.com/ringfence/ringfence/actor/sqlite/pagefile"
	"github.com/ringfence/ringfence/node/admin/internal/request"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/store/shard"
)

// Summaries are a request of their own, and no part of "objects". So a list stays as quick as its
// keys can be read, and the console asks only for the rows that are in sight.

// requestSummariesHere asks a node for the summaries of those objects that it owns.
const requestSummariesHere = "summaries.here"

// Counting an object ends at either of these bounds. Its SQL database always counts in full.
const (
	summaryKeys  = 2000
	summaryBytes = 2 << 20
)

func summarized(body []byte) (map[actor.ID]bool, error) {
	var q ops.SummariesRequest
	if err := decodeJSON(body, &q); err != nil {
		return nil, err
	}
	if len(q.Objects) > ops.SummariesMax {
		return nil, fmt.Errorf("cannot summarize %d objects: name at most %d at a time",
			len(q.Objects), ops.SummariesMax)
	}
	ids := map[actor.ID]bool{}
	for _, object := range q.Objects {
		id, err := actor.ParseID(object)
		if err != nil {
			return nil, err
		}
		ids[id] = true
	}
	return ids, nil
}

func (s *Service) answerSummaries(ctx context.Context, body []byte) ([]byte, error) {
	ids, err := summarized(body)
	if err != nil {
		return nil, err
	}
	for id := range ids {
		if err := s.cfg.Guard.CheckClass(ctx, id.Class); err != nil {
			return nil, err
		}
	}
	if s.members() == nil {
		return nil, request.ErrForming
	}
	out := ops.Summaries{Summaries: map[string]*ops.Summary{}}
	for _, part := range askEveryone[ops.Summaries](ctx, s, requestSummariesHere, body,
		s.answerSummariesHere) {
		if part != nil {
			maps.Copy(out.Summaries, part.Summaries)
		}
		if len(out.Summaries) == len(ids) {
			break
		}
	}
	return encodeJSON(&out)
}

func (s *Service) answerSummariesHere(ctx context.Context, body []byte) ([]byte, error) {
	ids, err := summarized(body)
	if err != nil {
		return nil, err
	}
	r := s.cfg.Ring()
	if r == nil {
		return nil, request.ErrForming
	}
	out := ops.Summaries{Summaries: map[string]*ops.Summary{}}
	for id := range ids {
		if ctx.Err() != nil {
			break
		}
		at, err := s.place(r.ShardOf(id.Class, id.Key), false, true)
		if errors.Is(err, errElsewhere) {
			continue
		} else if err != nil {
			return nil, err
		}
		if s.authorize(ctx, actor.ActionInspect, id) == nil {
			out.Summaries[id.String()], err = summaryOf(at, id)
		}
		at.release()
		if err != nil {
			return nil, err
		}
		if summary := out.Summaries[id.String()]; summary != nil {
			summary.Alarm = hideSecrets(s, summary.Alarm)
		}
	}
	for id, rec := range findLastErrors(s.cfg.Host.Tail(), slices.Collect(maps.Keys(ids))...) {
		if summary := out.Summaries[id.String()]; summary != nil {
			summary.LastError = new(failureOf(rec))
		}
	}
	return encodeJSON(&out)
}

// summaryOf reads the stored part of a summary. Its sizes include the facets.
func summaryOf(r shard.Reader, id actor.ID) (*ops.Summary, error) {
	hold, err := shard.FindHold(r.Get, id.Class, id.Key)
	if err != nil {
		return nil, err
	}
	out := &ops.Summary{HeldCopy: hold.Copy}
	b, _, err := r.Get(alarm.RecordKey(id))
	if err != nil {
		return nil, err
	}
	if record, ok := alarm.DecodeRecord(b); ok {
		out.Alarm, out.AlarmHeld = alarmOf(&record), record.IsHeld()
	}
	head, err := stored.Page(r, id, pagefile.HeadKey)
	if err != nil {
		return nil, err
	}
	out.Database = pagefile.SizeOf(head)
	err = stored.Items(r, id, "", "", func(key string, v []byte) bool {
		if out.Partial = out.Keys == summaryKeys || out.Bytes >= summaryBytes; !out.Partial {
			out.Keys++
			out.Bytes += int64(len(key) + len(v))
		}
		return !out.Partial
	})
	if err != nil {
		return nil, err
	}
	return out, addFacetDatabases(r, id, out)
}
