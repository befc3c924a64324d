package sqlfile

import (
	"strings"

	"github.com/ringfence/ringfence/actor/internal/sqlscan"
)

// BeginsWith reports whether the first tokens of text are those of a pattern, ignoring case. A
// pattern has its tokens with spaces between them, and "|" between the alternatives for one.
func BeginsWith(text, pattern string) bool {
	for token := range sqlscan.File.Tokens(text) {
		wanted, rest, more := strings.Cut(pattern, " ")
		if matches := isOneOf(token, wanted); !matches || !more {
			return matches
		}
		pattern = rest
	}
	return false
}

func isOneOf(token, alternatives string) bool {
	for a := range strings.SplitSeq(alternatives, "|") {
		if strings.EqualFold(token, a) {
			return true
		}
	}
	return false
}

// IsBlank reports whether text has only spaces and comments.
func IsBlank(text string) bool {
	_, token, _ := sqlscan.File.Cut(text)
	return token == ""
}

// IsQuery reports whether all statements of text only read. In doubt it says no.
func IsQuery(text string) bool {
	isFirst := true
	// For SQLite itself, a CR does not end a comment.
	for token := range sqlscan.File.Tokens(strings.ReplaceAll(text, "\r", " ")) {
		if isFirst && !isOneOf(token, "SELECT|WITH|VALUES|EXPLAIN|PRAGMA|;") ||
			isOneOf(token, "INTO|UPDATE|DELETE|optimize") {
			return false
		}
		isFirst = token == ";"
	}
	return true
}

// CountLines counts the line breaks of text, which are LF, CRLF or CR.
func CountLines(text string) int {
	return strings.Count(text, "\n") + strings.Count(text, "\r") - strings.Count(text, "\r\n")
}

// IsBegin reports whether text is a BEGIN statement, and nothing more.
func IsBegin(text string) bool {
	return BeginsWith(text, "BEGIN") && hasOnly(text, "BEGIN|DEFERRED|IMMEDIATE|EXCLUSIVE|TRANSACTION")
}

// IsCommit reports whether text is a COMMIT statement, and nothing more.
func IsCommit(text string) bool {
	return BeginsWith(text, "COMMIT|END") && hasOnly(text, "COMMIT|END|TRANSACTION")
}

func hasOnly(text, alternatives string) bool {
	for token := range sqlscan.File.Tokens(text) {
		if !isOneOf(token, alternatives) {
			return false
		}
	}
	return true
}
