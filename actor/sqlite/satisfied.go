package sqlite

import "cmp"

// Most constructors run one text with a CREATE ... IF NOT EXISTS for each table and index. Only the
// first activation needs them, yet parsing them would be most of the work of each later one. So an
// engine remembers which of them have found nothing to do, for as long as it keeps its statements.

// maxSatisfiedBytes bounds the texts of an engine.
const maxSatisfiedBytes = 64 << 10

// satisfiedTexts has an entry for each text that begins with such statements.
type satisfiedTexts map[string]satisfied

// satisfied describes those statements, but never the last one of the text.
type satisfied struct {
	bytes   int
	writes  bool   // as statement.writes, of any
	creates string // as statement.creates, of the last that has it
}

func (all satisfiedTexts) hasRoom(text string) bool {
	const perEntry = 1 << 10 // which also bounds this loop
	size := len(text)
	for other := range all {
		size += max(len(other), perEntry)
	}
	return size <= maxSatisfiedBytes
}

// noteSatisfied comes after the statement st of a text has succeeded. It has begun at rest, with
// that number of the schema, and tail follows it.
func (e *engine) noteSatisfied(text, rest, tail string, st *statement, schema uint32) {
	// Within a transaction, the file shows no change before the commit.
	if e.purpose != forObject || e.tx.open || e.file.Schema() != schema || schema != e.schema ||
		!beginsWith(rest, "CREATE") {
		return
	}
	s, isKnown := e.satisfied[text]
	if s.bytes != len(text)-len(rest) || !isKnown && !e.satisfied.hasRoom(text) {
		return
	}

	if e.satisfied == nil {
		e.satisfied = satisfiedTexts{}
	}
	e.satisfied[text] = satisfied{len(text) - len(tail), s.writes || st.writes,
		cmp.Or(st.creates, s.creates)}
}

// skipSatisfied returns the rest of a text, and leaves the session as if the others had run. Call
// it after refresh.
func (e *engine) skipSatisfied(text string) string {
	s, ok := e.satisfied[text]
	if !ok {
		return text
	}

	e.session.newTable = cmp.Or(s.creates, e.session.newTable)
	e.begin(&statement{writes: s.writes})
	e.text = text[s.bytes:]
	return e.text
}
