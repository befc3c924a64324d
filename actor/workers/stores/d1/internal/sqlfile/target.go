package sqlfile

import (
	"strings"

	"github.com/ringfence/ringfence/actor/internal/sqlscan"
)

// Target is what a statement does, and to which table or view.
type Target struct {
	// Verb is in upper case: INSERT, REPLACE, UPDATE, DELETE, or CREATE or DROP and the kind, as in
	// "CREATE INDEX". It is empty for other statements.
	Verb string
	// Table is unquoted and folded. For an index or a trigger that is created, it follows ON.
	Table string
	// Name is the offset of the table's name in the statement, and Rest that of what follows.
	Name, Rest int
}

// FindTarget reads the beginning of a statement.
func FindTarget(text string) Target {
	c := &cursor{text: text}
	verb := strings.ToUpper(c.readToken())
	if verb == "WITH" {
		verb = strings.ToUpper(c.skipTo("INSERT|REPLACE|UPDATE|DELETE|SELECT|VALUES"))
	}
	switch verb {
	case "INSERT", "REPLACE", "UPDATE", "DELETE":
		if c.accept("OR") && isOneOf(c.readToken(), "REPLACE") && verb == "INSERT" {
			verb = "REPLACE"
		}
		c.accept("INTO|FROM")
	case "CREATE", "DROP":
		c.accept("UNIQUE|TEMP|TEMPORARY")
		if c.accept("VIRTUAL") {
			verb += " VIRTUAL"
		}
		verb += " " + strings.ToUpper(c.readToken())
		if c.accept("IF") || verb == "CREATE INDEX" || verb == "CREATE TRIGGER" {
			c.skipTo(findMarker(verb))
		}
	default:
		return Target{}
	}
	name := c.readToken()
	at := c.at - len(name)
	if c.accept(".") {
		name = c.readToken()
	}
	return Target{verb, Fold(sqlscan.Unquote(name)), at, c.at}
}

// findMarker returns the word before the table's name in a statement with a longer beginning.
func findMarker(verb string) string {
	if verb == "CREATE INDEX" || verb == "CREATE TRIGGER" {
		return "ON"
	}
	return "EXISTS"
}

// FiresOnInsert reports whether the event of a trigger is INSERT.
func FiresOnInsert(trigger string) bool {
	return isOneOf((&cursor{text: trigger}).skipTo("INSERT|UPDATE|DELETE"), "INSERT")
}

// ListInserted returns the folded names of the tables into which a trigger inserts.
func ListInserted(trigger string) (tables []string) {
	for c := (&cursor{text: trigger}); c.skipTo("INTO") != ""; {
		tables = append(tables, Fold(sqlscan.Unquote(c.readToken())))
	}
	return tables
}

// HasQuery reports whether text has a SELECT outside of parentheses.
func HasQuery(text string) bool { return (&cursor{text: text}).skipTo("SELECT") != "" }

// cursor reads the tokens of a statement.
type cursor struct {
	text string
	at   int
}

// readToken returns the next token, or "" at the end.
func (c *cursor) readToken() string {
	_, token, rest := sqlscan.File.Cut(c.text[c.at:])
	c.at = len(c.text) - len(rest)
	return token
}

// accept reads the next token if it is one of the alternatives.
func (c *cursor) accept(alternatives string) bool {
	ahead := *c
	if !isOneOf(ahead.readToken(), alternatives) {
		return false
	}
	*c = ahead
	return true
}

// skipTo reads up to one of the alternatives outside of parentheses, and returns it, or "".
func (c *cursor) skipTo(alternatives string) string {
	for depth := 0; ; {
		switch token := c.readToken(); {
		case token == "", depth == 0 && isOneOf(token, alternatives):
			return token
		case token == "(":
			depth++
		case token == ")":
			depth--
		}
	}
}
