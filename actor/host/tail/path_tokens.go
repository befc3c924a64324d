package tail

import (
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strings"
)

// A link that resets a password has its secret in the path. A reader who sees it could act as the
// visitor, so readers get paths without tokens. Admins and deployers could log them anyway.

// A segment of a path is a token if it has a UUID, or reaches both of these lengths.
const (
	minPathToken  = 16
	minRandomPart = 12 // not counting words, short numbers and separators
)

// searchedPath bounds the work that a visitor can cause, in bytes of a path.
const searchedPath = 2 << 10

const hiddenToken = "[hidden]"

var (
	pathUUID      = regexp.MustCompile(`[[:xdigit:]]{8}(-[[:xdigit:]]{4}){3}-`)
	pathSeparator = regexp.MustCompile(`%[[:xdigit:]]{2}|[^[:alnum:]]`)
	pathWord      = regexp.MustCompile(
		`^([a-z]{0,20}([A-Z][a-z]{2,19})*\d{0,2}|[A-Z]{1,10}|\d{1,10})$`)
)

// IsOfWorker reports whether a record is of a Worker's handler, and not of an object.
func (r *Record) IsOfWorker() bool {
	return r.Worker != "" && r.Class == r.Worker && r.Token == 0
}

// WithoutPathTokens returns r as the role reader sees it. It does not change r, which tails share.
func (r *Record) WithoutPathTokens() *Record {
	if r == nil || !r.IsOfWorker() {
		return r
	}
	tokens := FindPathTokens(r.Key)
	if len(tokens) == 0 {
		return r
	}

	// Exceptions and the loggers of frameworks repeat the path.
	shown := *r
	shown.Key = HidePathTokens(r.Key)
	if r.Error != nil {
		shown.Error = new(tokens.Hide(*r.Error))
	}
	shown.Logs = slices.Clone(r.Logs)
	for i, l := range r.Logs {
		shown.Logs[i].Msg = tokens.Hide(l.Msg)
		shown.Logs[i].Attrs = maps.Clone(l.Attrs)
		for name, value := range l.Attrs {
			if text, ok := value.(string); ok {
				shown.Logs[i].Attrs[name] = tokens.Hide(text)
			}
		}
	}
	return &shown
}

// PathTokens are the tokens of one path, also as a router decodes them.
type PathTokens []string

// FindPathTokens returns the segments of a path that look like tokens.
func FindPathTokens(path string) (tokens PathTokens) {
	for segment := range strings.SplitSeq(path[:min(len(path), searchedPath)], "/") {
		if !isPathToken(segment) {
			continue
		}
		tokens = append(tokens, segment)
		if plain, err := url.PathUnescape(segment); err == nil && plain != segment {
			tokens = append(tokens, plain)
		}
	}
	return tokens
}

// Hide replaces the tokens in a text, and the front of one at which the text was cut.
func (tokens PathTokens) Hide(text string) string {
	for _, token := range tokens {
		text = strings.ReplaceAll(text, token, hiddenToken)
	}

	for _, token := range tokens {
		i := strings.LastIndex(text, token[:min(len(token), minRandomPart)])
		if i >= 0 && strings.HasPrefix(token, strings.TrimRight(text[i:], ".…")) {
			text = text[:i] + hiddenToken
		}
	}
	return text
}

// HidePathTokens replaces the segments of a path that look like tokens.
func HidePathTokens(path string) string {
	segments := strings.Split(path, "/")
	for i, s := range segments {
		if isPathToken(s) {
			segments[i] = hiddenToken
		}
	}
	return strings.Join(segments, "/")
}

// ResemblesPathToken reports whether a search text seems to contain a token, or a part of one.
func ResemblesPathToken(text string) bool {
	const minPart = 6 // people abbreviate IDs

	text = text[:min(len(text), searchedPath)]
	return isPathToken(text) || slices.ContainsFunc(pathSeparator.Split(text, -1),
		func(part string) bool {
			return len(part) >= minPart && strings.ContainsAny(part, "0123456789") &&
				!pathWord.MatchString(part)
		})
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
