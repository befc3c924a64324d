package plan

import (
	"cmp"
	"fmt"
	"strconv"
	"time"
)

// MaxDelay is the longest that an update may be deferred, as in Wrangler.
const MaxDelay = 24 * time.Hour

// DefaultDelay is Wrangler's max_delay.
const DefaultDelay = 300 * time.Second

// Sockets says what becomes of an object's hibernating WebSockets when its instance loses work.
type Sockets string

// The choices. They are stored, so their values never change.
const (
	SocketsKeep  Sockets = "keep"
	SocketsClose Sockets = "close"
)

// Settings say how the instances of a Worker's objects end. They belong to no version, so a
// rollback leaves them alone.
type Settings struct {
	// Delay is the max_delay of the Wrangler file that was deployed last; 0: immediate. It applies
	// to changes of secrets too. A rollback is immediate, because it must stop bad code.
	Delay   time.Duration
	Sockets Sockets
	// Inherited says that Sockets is keep only because the Worker is older than the setting.
	Inherited bool
}

// The settings are entries of Names.Tags, under the Worker's name and one of these suffixes. No
// Worker's name has a slash.
const (
	suffixSockets = "/sockets"
	suffixDelay   = "/max_delay_ms"
)

// FindSettings returns those of a Worker. For one without code, they are what its first deployment
// starts from.
func (t *Table) FindSettings(worker string) Settings {
	s := Settings{Delay: DefaultDelay, Sockets: Sockets(t.Names.Tags[worker+suffixSockets])}
	if ms, err := strconv.ParseInt(t.Names.Tags[worker+suffixDelay], 10, 64); err == nil {
		s.Delay = time.Duration(ms) * time.Millisecond
	}

	w := t.Workers[worker]
	switch {
	case s.Sockets != "":
	case w != nil && w.Split.Stable != "" || len(t.Names.live(worker)) > 0: // or it was imported
		s.Sockets, s.Inherited = SocketsKeep, true
	default:
		s.Sockets = SocketsClose
	}
	return s
}

// storeSettings notes the settings that a deployment of code brings, and returns its delay in
// milliseconds. Call it when the draft has its era.
func (d *draft) storeSettings(code *Code) int64 {
	name := d.Worker.Name
	before := d.table.FindSettings(name)
	if d.dev {
		d.Names.Tags[name+suffixSockets] = string(SocketsClose)
	} else if code.Sockets != "" || !before.Inherited {
		d.Names.Tags[name+suffixSockets] = string(cmp.Or(code.Sockets, before.Sockets))
	}
	delay := d.chooseDelay(code, before)
	d.Names.Tags[name+suffixDelay] = strconv.FormatInt(delay, 10)

	old, delay := d.table.Workers[name], *cmp.Or(code.Delay, &delay)
	switch {
	case d.dev || delay == 0 || old == nil || old.Split.Stable == "":
		return 0
	case old.Era != d.Worker.Era: // older code must not outlive its classes
		d.warn("this update is immediate, because it has a migration")
		return 0
	}
	return delay
}

// chooseDelay returns the Worker's max_delay in milliseconds.
func (d *draft) chooseDelay(code *Code, before Settings) int64 {
	switch {
	case d.dev:
		return 0
	case code.MaxDelay > 0 || code.HasStrategy:
		return code.MaxDelay
	case d.c.Over != nil: // the editor has no Wrangler file, so the last one counts
		return before.Delay.Milliseconds()
	}
	return DefaultDelay.Milliseconds()
}

// completesRollout reports whether the console sends all to the new version of a split. It asks for
// that with a rollback, but means to raise the percentage.
func (d *draft) completesRollout() bool {
	return d.c.Kind == KindRollback && d.c.Over != nil && d.c.Over.Next == d.Worker.Split.Stable
}

func (n Names) deleteSettings(worker string) {
	delete(n.Tags, worker+suffixSockets)
	delete(n.Tags, worker+suffixDelay)
	delete(n.Tags, worker+suffixV8)
	delete(n.Tags, worker+suffixOwnHost)
	delete(n.Tags, worker+suffixEmail)
	delete(n.Tags, worker+suffixHistory)
}

// FindDelay returns the shortest delay of the Worker's deployments after the table with a number.
// ok is false if there was none.
//
// A process may skip tables. If the last delay alone counted, a deferred update could extend the
// life of code that was rolled back just before it.
func (w *Worker) FindDelay(after uint64) (delay time.Duration, ok bool) {
	if len(w.History) == MaxVersions && w.History[0].Number > after+1 {
		return 0, true // one that the history has lost may have been immediate
	}
	for _, d := range w.History {
		its := time.Duration(d.Delay) * time.Millisecond
		if d.Number > after && (!ok || its < delay) {
			delay, ok = its, true
		}
	}
	return delay, ok
}

func (c *Code) checkSettings() error {
	for _, ms := range []int64{c.MaxDelay, *cmp.Or(c.Delay, new(int64))} {
		if ms < 0 || ms > MaxDelay.Milliseconds() {
			return fmt.Errorf("an update cannot be deferred for %d ms; use 0 to 24 hours", ms)
		}
	}
	if c.Sockets != "" && c.Sockets != SocketsKeep && c.Sockets != SocketsClose {
		return fmt.Errorf("%.40q is not a choice for sockets; use keep or close", c.Sockets)
	}
	return nil
}
