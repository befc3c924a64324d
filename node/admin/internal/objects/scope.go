package objects

import (
	"context"
	"encoding/json"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/actor/host/tail"
	"github.com/ringfence/ringfence/node/access"
	"github.com/ringfence/ringfence/transport"
)

// hiddenIDsNote explains why a reader's filter may find nothing, or returns "". It depends on the
// filter alone: a note that depended on the records would reveal an ID letter by letter.
func hiddenIDsNote(f tail.Filter) string {
	if !tail.ResemblesPathToken(f.Search) && !tail.ResemblesPathToken(f.Prefix) {
		return ""
	}
	return "IDs in paths are hidden from this reader, so a search cannot find them; ask an admin " +
		"for a token from `token create NAME --role reader --show-ids`"
}

// limitTail reads records for the sender, which may be a deployer or a reader.
func (s *Service) limitTail(ctx context.Context, q tail.Question,
	read func(*tail.Question) (*tail.Answer, error)) (*tail.Answer, error) {
	objects, shows, err := s.cfg.Guard.LimitTail(ctx, q.Filter.Objects)
	if err != nil {
		return nil, err
	}

	hidesIDs := s.cfg.Guard.HidesIDs(ctx)
	q.Filter.Objects = objects
	q.Filter.HidesTokens = q.Filter.HidesTokens || hidesIDs
	answer, err := read(&q)
	if err == nil && shows != nil { // a node adds the classes of the Workers to the filter
		answer.Records = slices.DeleteFunc(slices.Clone(answer.Records),
			func(r *tail.Record) bool { return !shows(r.Class) })
	}
	if err == nil && hidesIDs {
		if answer.New {
			answer.Note = hiddenIDsNote(q.Filter)
		}
		answer.Records = slices.Clone(answer.Records)
		for i, r := range answer.Records {
			answer.Records[i] = r.WithoutPathTokens()
		}
	}
	return answer, err
}

// noteChange logs an operation that changes something. t is empty if the operation has no target.
func (s *Service) noteChange(ctx context.Context, o *operation, t *target, body []byte) {
	if !o.changes || access.Request(o.name) == access.Member && o.name != callAs {
		return
	}
	action, subject := o.name, ""
	if !t.object.IsZero() {
		subject = t.object.String()
	} else {
		var q struct{ Class, Object, Method string }
		_ = json.Unmarshal(body, &q) // the operation reports what is wrong
		subject = strings.TrimSpace(q.Class + q.Object + " " + q.Method)
	}
	if o.msgpack && len(t.access) > 0 { // one request serves import, delete and schedule
		action = t.access[len(t.access)-1].Action
	}
	s.cfg.ChangeLog.Note(ctx, action, transport.Clip(subject))
}
