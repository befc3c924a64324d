package plan

import (
	"regexp"
	"strings"
	"time"

	"github.com/ringfence/ringfence/actor"
)

// NoteHold tells the operator that a copy is held, and how to resume it.
func NoteHold(id actor.ID) string {
	name := id.String()
	if !plainWord.MatchString(name) {
		name = "'" + strings.ReplaceAll(name, "'", `'\''`) + "'"
	}
	return "the copy is held: calls run, but its alarms, schedules, messages and expiry wait " +
		"until you run: ringfence resume " + name
}

var plainWord = regexp.MustCompile(`^[\w./@-]+$`)

// Notes tells the operator what a rewind has not put back. passed is the expiry that it has
// dropped, or 0. posts says that the object has messages or receipts now, isCopy that it is not
// the source, and isRun that its class is a flow.
func (l *Last) Notes(passed int64, posts, isCopy, isRun bool) (notes []string) {
	if passed != 0 {
		notes = append(notes, "the object's expiry of "+
			time.UnixMilli(passed).UTC().Format(time.RFC3339)+" has passed, and was dropped: "+
			"the object stays until it sets a new one")
	}
	if isCopy && isRun { // the host derives a run's index entry from its storage
		notes = append(notes, "the copy has none of the schedules and expiry; runs lists it "+
			"beside its source")
	} else if l.LeftOut {
		notes = append(notes, "the copy has none of the schedules, expiry and index entries")
	}
	if !isCopy && (posts || l.Posted) {
		notes = append(notes, "warning: messages are not rewound: those that wait are still "+
			"delivered, and messages and replies that have arrived since do not come again")
	}
	return notes
}
