package plan

import (
	"time"

	"github.com/ringfence/ringfence/actor/host/work"
	"github.com/ringfence/ringfence/store/shard"
)

// NoteOverdue warns of work that runs as soon as the object opens. ws reinstates l.Work.
func (l *Last) NoteOverdue(ws []shard.Write, now int64) (notes []string) {
	note := func(what string, at int64) {
		if at <= now {
			notes = append(notes, "warning: "+what+" is overdue since "+
				time.UnixMilli(at).UTC().Format(time.RFC3339)+
				": unless the object is held, it runs now, even if it has run before")
		}
	}
	if l.Alarm != nil {
		note("the alarm", l.Alarm.Due)
	}
	for _, w := range ws {
		if at, _, _, part, _ := shard.ParseDueKey(w.Key); part == work.PartSchedules && !w.Delete {
			note("a schedule or a flow's timer", at)
		}
	}
	return notes
}
