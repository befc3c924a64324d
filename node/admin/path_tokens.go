package admin

import (
	"context"
	"regexp"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/actor/host/tail"
	"github.com/ringfence/ringfence/node/access"
	"github.com/ringfence/ringfence/transport/tcp"
)

// A link that resets a password has its secret in the path. A reader who sees it could act as the
// visitor, so readers get paths without tokens. Admins and deployers could log them anyway.

// A segment of a path is a token if it has a UUID, or reaches both of these lengths.
const (
	minPathToken  = 16
	minRandomPart = 12 // not counting words, short numbers and separators
)

const hiddenToken = "[hidden]"

var (
	pathUUID      = regexp.MustCompile(`[[:xdigit:]]{8}(-[[:xdigit:]]{4}){3}-`)
	pathSeparator = regexp.MustCompile(`%[[:xdigit:]]{2}|[^[:alnum:]]`)
	pathWord      = regexp.MustCompile(
		`^([a-z]{0,20}([A-Z][a-z]{2,19})*\d{0,2}|[A-Z]{1,10}|\d{1,10})$`)
)

func isReader(ctx context.Context) bool { return access.FindPeer(ctx).Role == tcp.RoleReader }

// isOfWorker reports whether a record is of a Worker's handler, and not of an object.
func isOfWorker(r *tail.Record) bool {
	return r.Worker != "" && r.Class == r.Worker && r.Token == 0
}

// withoutPathTokens does not change r, which other tails share.
func withoutPathTokens(r *tail.Record) *tail.Record {
	if r == nil || !isOfWorker(r) {
		return r
	}
	shown := *r
	shown.Key = hidePathTokens(r.Key)
	if shown.Key == r.Key {
		return r
	}

	// The logger of a framework repeats the path in a line, which an error keeps.
	shown.Logs = slices.Clone(r.Logs)
	for segment := range strings.SplitSeq(r.Key, "/") {
		if !isPathToken(segment) {
			continue
		}
		for i, l := range shown.Logs {
			shown.Logs[i].Msg = strings.ReplaceAll(l.Msg, segment, hiddenToken)
		}
	}
	return &shown
}

func hidePathTokens(path string) string {
	segments := strings.Split(path, "/")
	for i, s := range segments {
		if isPathToken(s) {
			segments[i] = hiddenToken
		}
	}
	return strings.Join(segments, "/")
}

func isPathToken(segment string) bool {
	if len(segment) < minPathToken {
		return false
	}

	random := 0
	for _, part := range pathSeparator.Split(segment, -1) {
		if !pathWord.MatchString(part) {
			random += len(part)
		}
	}
	return random >= minRandomPart || pathUUID.MatchString(segment)
}
