package objects

import (
	"context"
	"slices"
	"time"

	"github.com/ringfence/ringfence/actor/host/tail"
	"github.com/ringfence/ringfence/node/admin/internal/request"
	"github.com/ringfence/ringfence/ring/util/duration"
	"github.com/ringfence/ringfence/transport"
)

// requestErrorsHere asks a node for the groups in its history of errors.
const requestErrorsHere = "errors.here"

// errorGroups is how many groups the response to "errors" has at most.
const errorGroups = 200

// errorsRequest is the body of "errors".
type errorsRequest struct {
	Worker string `json:"worker"` // or a class; empty: all
	Since  string `json:"since"`  // an age; empty: a day
	Search string `json:"search"`
}

// errorList is the response to "errors".
type errorList struct {
	Groups []tail.ErrorGroup `json:"groups"` // the most recent first
	More   bool              `json:"more,omitempty"`
	Silent []string          `json:"silent"`
	Note   string            `json:"note,omitempty"` // why the search may miss errors
}

// readErrorsRequest reads and authorizes a request. It shows what a tail shows, and counts as one.
func (s *Service) readErrorsRequest(ctx context.Context,
	body []byte) (f tail.Filter, since time.Time, err error) {
	q := errorsRequest{Since: "1d"}
	if err := decodeJSON(body, &q); err != nil {
		return f, since, err
	}
	age, err := duration.Parse(q.Since)
	if err != nil {
		return f, since, transport.Refuse(transport.CodeOther, "since: %v", err)
	}
	f.Search = q.Search
	if q.Worker != "" {
		f.Objects = []string{q.Worker}
	}
	f.Objects, err = s.expandTail(ctx, f.Objects)
	return f, time.Now().Add(-age), err
}

// answerErrors merges the groups of all nodes.
func (s *Service) answerErrors(ctx context.Context, body []byte) ([]byte, error) {
	f, _, err := s.readErrorsRequest(ctx, body)
	if err != nil {
		return nil, err
	}
	if s.members() == nil {
		return nil, request.ErrForming
	}
	var out errorList
	for node, part := range askEveryone[errorList](ctx, s, requestErrorsHere, body,
		s.answerErrorsHere) {
		if part == nil {
			out.Silent = append(out.Silent, node.String())
			continue
		}
		out.Groups, out.More = append(out.Groups, part.Groups...), out.More || part.More
	}
	scope := s.cfg.Guard.FindScope(ctx)
	out.Groups = slices.DeleteFunc(out.Groups,
		func(g tail.ErrorGroup) bool { return !scope.Has(g.Worker) })
	if s.cfg.Guard.HidesIDs(ctx) {
		for i, g := range out.Groups {
			if shown := g.Latest.WithoutPathTokens(); shown != g.Latest {
				tokens := tail.FindPathTokens(g.Latest.Key)
				out.Groups[i].Message = tokens.Hide(g.Message)
				out.Groups[i].Stack = tokens.Hide(g.Stack)
				out.Groups[i].Latest = shown
			}
		}
		search := tail.Filter{Search: f.Search} // or it would find a token letter by letter
		out.Groups = slices.DeleteFunc(out.Groups,
			func(g tail.ErrorGroup) bool { return !search.Match(g.Latest) })
		out.Note = hiddenIDsNote(search)
	}
	return encodeJSON(joinGroups(out))
}

func (s *Service) answerErrorsHere(ctx context.Context, body []byte) ([]byte, error) {
	f, since, err := s.readErrorsRequest(ctx, body)
	if err != nil {
		return nil, err
	}
	return encodeJSON(joinGroups(errorList{Groups: s.cfg.Host.Tail().ListErrors(f, since)}))
}

// joinGroups joins the entries of each group, and sorts them. If there are too many, the Workers
// and the hours in which groups began take turns. Otherwise a flood of different messages would
// hide all other errors.
func joinGroups(in errorList) errorList {
	byRecency := func(a, b tail.ErrorGroup) int { return b.Last.Compare(a.Last) }
	slices.SortStableFunc(in.Groups, byRecency)
	var all []tail.ErrorGroup
	place := map[string]int{}
	for _, g := range in.Groups {
		i, known := place[g.ID]
		if !known {
			place[g.ID], all = len(all), append(all, g)
			continue
		}
		all[i].Count += g.Count
		if g.First.Before(all[i].First) {
			all[i].First = g.First
		}
	}
	type crowd struct {
		worker string
		hour   int64
	}
	taken, turn := map[crowd]int{}, map[string]int{}
	for _, g := range all {
		c := crowd{g.Worker, g.First.Unix() / 3600}
		turn[g.ID], taken[c] = taken[c], taken[c]+1
	}
	slices.SortStableFunc(all, func(a, b tail.ErrorGroup) int { return turn[a.ID] - turn[b.ID] })
	out := errorList{append([]tail.ErrorGroup{}, all[:min(len(all), errorGroups)]...),
		in.More || len(all) > errorGroups, append([]string{}, in.Silent...), in.Note}
	slices.SortStableFunc(out.Groups, byRecency)
	slices.Sort(out.Silent)
	return out
}
