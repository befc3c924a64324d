package host

import (
	"slices"

	"github.com/ringfence/ringfence/actor/host/work"
	"github.com/ringfence/ringfence/store/shard"
)

// occasions is what an instance knows of its schedules beyond their records: see work.Occasion.
// The lock of its quota guards it.
type occasions struct {
	// declared has the times of the constructor's one-time schedules, by name. It need not be
	// stored, because a constructor runs before any schedule does.
	declared map[string]int64
	running  []*work.Schedule // their methods have begun and not ended
}

func (b *instance) ensureOccasions() *occasions {
	if b.occasions == nil {
		b.occasions = new(occasions)
	}
	return b.occasions
}

func (c *occasions) findRunning(name string) *work.Schedule {
	for i := 0; c != nil && i < len(c.running); i++ {
		if c.running[i].Name == name {
			return c.running[i]
		}
	}
	return nil
}

// planChange returns the writes of a change to a schedule. If that is declared and runs, they also
// remember that it has run.
func (c *occasions) planChange(o work.Object, name string,
	change func(work.Object) ([]shard.Write, error)) ([]shard.Write, error) {
	run := c.findRunning(name)
	if run != nil && run.When.At != 0 && run.When.At == c.declared[name] {
		return o.MarkWith(run, change)
	}
	return change(o)
}

// planSchedule returns the writes with which r sets s. Call it within changeWork.
func (r *run) planSchedule(o work.Object, s work.Schedule, arg []byte) ([]shard.Write, error) {
	b := instanceOf(r.a)
	on := work.Occasion{Now: nowMilli(), Declared: !b.constructed()}
	if on.Running = b.occasions.findRunning(s.Name); on.Running != nil {
		e, scheduled := r.kind.(*scheduleEvent)
		on.ByMethod = scheduled && e.picked.Load() == on.Running
	}
	ws, err := b.occasions.planChange(o, s.Name, func(o work.Object) ([]shard.Write, error) {
		return o.SetScheduleOn(on, s, arg)
	})
	if err != nil {
		return nil, err
	}
	if on.Declared && s.When.At != 0 {
		known := b.ensureOccasions()
		if known.declared == nil {
			known.declared = map[string]int64{}
		}
		known.declared[s.Name] = s.When.At
	}
	return ws, nil
}

// enterMethod notes that the method of run begins, and leaveMethod that its end is written.
func (b *instance) enterMethod(run *work.Schedule) {
	b.quota.mu.Lock()
	defer b.quota.mu.Unlock()
	known := b.ensureOccasions()
	known.running = append(known.running, run)
}

func (b *instance) leaveMethod(run *work.Schedule) {
	b.quota.mu.Lock()
	defer b.quota.mu.Unlock()
	known := b.ensureOccasions()
	known.running = slices.DeleteFunc(known.running,
		func(s *work.Schedule) bool { return s == run })
}
