package work

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor/host/post"
	"github.com/ringfence/ringfence/store/shard"
)

const (
	hour = 60 * minute
	day  = 24 * hour
	year = 365 * day
)

var newYear = time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC).UnixMilli()

// story drives one schedule with a clock that may jump.
type story struct {
	state
	now    int64
	nonce  uint64
	ran    []string
	method func(run *Schedule) (fails bool)
}

func (s *story) set(on Occasion, w When, arg ...byte) {
	on.Now, s.nonce = s.now, s.nonce+1
	s.apply(s.object().SetScheduleOn(on, Schedule{Name: "job", When: w, Nonce: s.nonce}, arg))
}

func (s *story) repeat(spec string, arg ...byte) { s.set(Occasion{}, When{Spec: spec}, arg...) }

// jump sets the clock, as an offset from newYear, and runs what is due then.
func (s *story) jump(to int64) {
	s.now = newYear + to
	s.apply(s.object().PullIn(s.now))
	s.pass(0)
}

// pass lets time pass, and runs what the due index says.
func (s *story) pass(d int64) {
	o, end := s.object(), s.now+d
	for range 100 {
		due := s.due(PartSchedules)
		if len(due) == 0 || due[0] > end {
			break
		}
		s.now = max(s.now, due[0])
		turn, err := o.Turn(s.now, nil, false)
		s.apply(turn.Writes, err)
		if turn.Run != nil {
			at := time.UnixMilli(turn.Run.For).UTC().Format("06-01-02T15:04")
			s.ran = append(s.ran, strings.TrimSuffix(strings.TrimPrefix(at, "27-01-01T"), "T00:00"))
			fails := s.method != nil && s.method(turn.Run)
			ws, _, err := o.Ran(turn.Run, End{Now: s.now, Retry: fails})
			s.apply(ws, err)
		}
	}
	s.now = end
}

func (s *story) failOnce() { s.method = func(*Schedule) bool { return len(s.ran) == 1 } }

// stories have the times that the runs are for. Those on the first day have no date.
var stories = map[string]struct {
	want string
	tell func(*story)
}{
	"an early run keeps a cron's times": {"05:00 27-01-02 27-01-03", func(s *story) {
		s.repeat("@daily")
		s.pass(5 * hour)
		s.apply(s.object().RunEarly("job", s.now))
		s.set(Occasion{Declared: true}, When{Spec: "@daily"})
		s.pass(2 * day)
	}},
	"an interval counts from an early run": {"01:00 05:00", func(s *story) {
		s.repeat("every 4h")
		s.pass(hour)
		s.apply(s.object().RunEarly("job", s.now))
		s.pass(5 * hour)
	}},
	"an early retry keeps the time that failed": {"01:00 01:00", func(s *story) {
		s.failOnce()
		s.repeat("@hourly")
		s.pass(hour + 1)
		s.apply(s.object().RunEarly("job", s.now))
		s.pass(0)
	}},
	"an early run repeats no time of a wrong clock": {"27-01-02 27-01-03", func(s *story) {
		s.repeat("@daily")
		s.jump(day)
		s.jump(20 * hour)
		ws, _ := s.object().RunEarly("job", s.now)
		s.apply(ws, nil)
		s.pass(30 * hour)
	}},
	"a change keeps the due run": {"27-02-01 27-02-15", func(s *story) {
		s.repeat("@monthly")
		s.now += 31 * day
		s.repeat("@monthly", 1)
		s.repeat("0 0 15 * *", 1)
		s.pass(20 * day)
	}},
	"a release that moves the hour bills once": {"27-02-01 27-03-01T09:00", func(s *story) {
		s.repeat("@monthly")
		s.now += 31 * day
		s.set(Occasion{Declared: true}, When{Spec: "0 9 1 * *"})
		s.pass(40 * day)
	}},
	"a release that adds an hour runs both": {"27-02-01 27-02-01T09:00", func(s *story) {
		s.repeat("@monthly")
		s.now += 31 * day
		s.set(Occasion{Declared: true}, When{Spec: "0 0,9 1 * *"})
		s.pass(day)
	}},
	"a daily run does not stand for a monthly one": {"27-01-02 27-01-04", func(s *story) {
		s.repeat("@daily")
		s.now += day
		s.set(Occasion{Declared: true}, When{Spec: "0 0 4 * *"})
		s.pass(5 * day)
	}},
	"a change keeps the failed run": {"01:00 01:00 27-01-02", func(s *story) {
		s.failOnce()
		s.repeat("@hourly")
		s.pass(hour)
		s.repeat("@daily")
		s.pass(day)
	}},
	"a change by the method repeats no run": {"01:00 02:00", func(s *story) {
		s.method = func(run *Schedule) bool {
			s.set(Occasion{Running: run, ByMethod: true}, run.When, byte(len(s.ran)))
			return false
		}
		s.repeat("@hourly")
		s.pass(2 * hour)
	}},
	"a method renews its schedule, and a failure pauses": {"00:00 00:00 00:00", func(s *story) {
		s.method = func(run *Schedule) bool {
			s.set(Occasion{Running: run, ByMethod: true}, run.When)
			return len(s.ran) >= 3
		}
		s.set(Occasion{}, When{At: s.now})
		s.pass(999)
	}},
	"a declared time runs once, also after a rollback": {"01:00 02:00", func(s *story) {
		for _, at := range []int64{hour, hour, 2 * hour, hour} {
			s.set(Occasion{Declared: true}, When{At: newYear + at})
			s.pass(day)
			s.apply(s.object().MarkRun("job", newYear+at))
		}
	}},
	"a slow method that changes its argument shifts nothing": {"01:00 02:00", func(s *story) {
		s.method = func(run *Schedule) bool {
			s.now += minute
			s.set(Occasion{Running: run, ByMethod: true}, run.When, byte(len(s.ran)))
			return false
		}
		s.repeat("every 1h")
		s.pass(150 * minute)
	}},
	"an interval keeps its phase": {"01:40 03:10 09:10 10:40", func(s *story) {
		s.pass(10 * minute)
		s.repeat("every 90m")
		s.pass(2 * hour)
		s.repeat("every 90m", 1)
		s.pass(hour)
		s.jump(10 * hour)
		s.pass(hour)
	}},
	"an hourly cron runs in the repeated hour": {"27-10-31 27-10-31T01:00", func(s *story) {
		s.jump(303*day - 1)
		s.set(Occasion{}, When{Spec: "@hourly", Zone: "Europe/Berlin"})
		s.pass(90 * minute)
	}},
	"a cron outlives a clock that was ahead": {"28-01-01 00:04 00:05", func(s *story) {
		s.repeat("* * * * *")
		s.jump(year)
		s.jump(3 * minute)
		s.pass(2 * minute)
	}},
	"so does an interval that failed": {"28-01-01 01:00", func(s *story) {
		s.failOnce()
		s.repeat("every 1h")
		s.jump(year)
		s.jump(minute)
		s.pass(hour)
	}},
	"so does a retry": {"00:01 00:01", func(s *story) {
		s.failOnce()
		s.set(Occasion{}, When{At: s.now + minute})
		s.jump(year)
		s.jump(2 * minute)
	}},
	"a retry that is pulled in is not early": {"27-01-31", func(s *story) {
		s.failOnce()
		s.set(Occasion{}, When{At: s.now + 30*day})
		s.jump(year)
		s.jump(0)
		s.pass(29 * day)
	}},
	"a small step back repeats nothing": {"00:15 00:16", func(s *story) {
		s.repeat("* * * * *")
		s.jump(15 * minute)
		s.jump(0)
		s.pass(16 * minute)
	}},
	"nor does one that is small for the cron": {"27-02-01 27-03-01", func(s *story) {
		s.repeat("@monthly")
		s.jump(40 * day)
		s.jump(20 * day)
		s.pass(50 * day)
	}},
	"nor does a clock that was behind": {"27-02-01 27-03-01", func(s *story) {
		s.repeat("@monthly")
		s.pass(40 * day)
		s.jump(-year)
		s.jump(40 * day)
		s.pass(30 * day)
	}},
}

// tellStories returns those that end wrongly.
func tellStories() (wrong []string) {
	for name, c := range stories {
		s := &story{state: state{}, now: newYear}
		c.tell(s)
		if strings.Join(s.ran, " ") != c.want {
			wrong = append(wrong, fmt.Sprintf("%s: ran for %v, want %s", name, s.ran, c.want))
		}
	}
	return wrong
}

func TestRunsAreNeitherLostNorRepeated(t *testing.T) {
	for _, text := range tellStories() {
		t.Error(text)
	}
}

func TestMarksAreCopiedAndRemovedWithSchedules(t *testing.T) {
	from, to := state{}, state{}
	o := from.object()
	for i := range int64(3 * maxMarks) {
		from.apply(o.MarkRun(fmt.Sprint(i%2), 1+i))
	}
	from.apply(o.SetSchedule(Schedule{Name: "1", When: When{Spec: "every 1s"}}, nil, 0))
	var c Contents
	for cursor, more := "", true; more; { // one at a time, as in the parts of an export
		had := len(c.Schedules)
		more = false
		from.apply(nil, o.EachSchedule(cursor, func(p Planned) bool {
			cursor, more = p.Cursor(), len(c.Schedules) > had
			if !more {
				c.Schedules = append(c.Schedules, p)
			}
			return !more
		}))
	}
	to.apply(to.object().Import(&c, KeepHold, post.Origin{}, 0))
	if same, err := o.Matches(&c, true); !same || !reflect.DeepEqual(from, to) {
		t.Errorf("the copy of %q is %q; it matches: %v, %v", from, to, same, err)
	}
	from.apply(o.Unschedule("1"))
	from.apply(o.Clear())
	if len(from) > 0 {
		t.Errorf("DeleteAll has left %q", from)
	}
}

func TestMarksAreBoundedAndTakeNoRoomFromSchedules(t *testing.T) {
	s := state{}
	o := s.object()
	for i := range MaxSchedules {
		s.apply(o.MarkRun(fmt.Sprint(i), 1))
		s.apply(o.SetSchedule(Schedule{Name: fmt.Sprint(i), When: When{At: 2}}, nil, 0))
	}
	if ws, _ := o.MarkRun("x", 1); !slices.ContainsFunc(ws, func(w shard.Write) bool {
		return w.Delete
	}) {
		t.Error("one mark too many has pushed out none")
	}
	if _, err := o.SetSchedule(Schedule{Name: "x", When: When{At: 2}}, nil, 0); err == nil {
		t.Error("one schedule too many was accepted")
	}
}

// A method may have gone on to its second page before it fails. The next activation must not send
// it back to the first.
func TestDeclarationReplacesAFailingTimeOnlyUntilItHasRun(t *testing.T) {
	for turned, want := range map[bool]string{false: "c", true: "b"} {
		s := &story{state: state{}, now: newYear}
		o, when := s.object(), When{At: newYear}
		s.set(Occasion{Declared: true}, when, 'a')
		run, _ := o.Schedule("job")
		if turned {
			s.apply(o.MarkWith(run, func(o Object) ([]shard.Write, error) {
				return o.SetSchedule(Schedule{Name: "job", When: when}, []byte("b"), s.now)
			}))
			run, _ = o.Schedule("job")
		}
		s.apply(o.MarkWith(run, func(o Object) ([]shard.Write, error) {
			ws, _, err := o.Ran(run, End{Now: s.now, Retry: true})
			return ws, err
		}))
		s.set(Occasion{Declared: true}, when, 'c')
		if arg, err := o.Argument("job"); string(arg) != want {
			t.Errorf("the argument is %q, %v; want %q", arg, err, want)
		}
	}
}
