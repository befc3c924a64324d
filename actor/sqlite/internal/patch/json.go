package patch

import (
	"runtime"
	"strings"
)

const (
	walkerCode = 20 // the offset of Walker.eCode, which has two bytes
	walkAbort  = 2  // WRC_Abort
)

// keepSubtype wraps exprNodeCanReturnSubtype, which aborts its walk at a function that may return
// JSON.
//
// Since SQLite 3.54.1, the result of a scalar subquery with such a function loses the subtype that
// tells JSON from text, so json_object takes a nested array for a string. workerd's build keeps the
// subtype, and ORMs load relations that way. So the compiler of subqueries learns of no such
// function. The optimizer must still learn of it.
func (c *Conn) keepSubtype(walker, expr int32) int32 {
	next := c.hasSubtype(walker, expr)
	if next == walkAbort && isAskedForSubquery() {
		clear(c.from(walker + walkerCode)[:2])
	}
	return next
}

// isAskedForSubquery reports whether the compiler of subqueries has begun the current walk.
func isAskedForSubquery() bool {
	var callers [1024]uintptr // SQLite's stack has room for fewer
	frames := runtime.CallersFrames(callers[:runtime.Callers(0, callers[:])])
	for more := true; more; {
		var frame runtime.Frame
		frame, more = frames.Next()
		if strings.HasSuffix(frame.Function, "._sqlite3ExprCanReturnSubtype") {
			frame, _ = frames.Next()
			return strings.HasSuffix(frame.Function, "._sqlite3CodeSubselect")
		}
	}
	return false
}
