package program

import (
	"bytes"
	"slices"
)

// newWords occur in code that may use, or test for, what 0.7.0 has added to the language and the
// globals. A stored version has its mark by this list, so a later release needs a list of its own.
var newWords = []string{
	// Code that gets hold of the global object can list its properties, or compute their names.
	"global", "self", "eval", "Function(",

	"GlobalScope", "ExtendableEvent", "FetchEvent", "ScheduledEvent", "origin",
	"navigator", "Navigator",
	"close", "dispose", // of an SQL cursor
	"Date",                        // it reads more texts
	"asUintN", "WeekInfo", "unit", // the last is an option of Intl.NumberFormat

	"overflow", "too many", "too large", "out of memory", // the errors at these limits name V8

	"email", // that handler is no longer retried after a refused reply
}

// DiffersSince070 reports whether Program.Before070 may matter to some code. Other code needs no
// mark in its manifest, and so keeps its version.
func DiffersSince070(code []byte) bool {
	return MayReadLastMatch(code) || MayPrepareStacks(code) || slices.ContainsFunc(newWords,
		func(word string) bool { return bytes.Contains(code, []byte(word)) })
}

// MayPrepareStacks reports whether code may set Error.prepareStackTrace.
func MayPrepareStacks(code []byte) bool { return bytes.Contains(code, []byte("prepareStackTrace")) }
