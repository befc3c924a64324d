package traffic

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor/workers/program"
)

func newProgram(version any) *program.Program {
	return &program.Program{Worker: "w", Version: fmt.Sprint(version)}
}

// checkCalls compares the rows of calls with a list of "VERSION:ERRORS/EVENTS".
func checkCalls(t *testing.T, rows []Row, want string) {
	t.Helper()
	var got []string
	for _, r := range Merge(rows) {
		if r.Kind == Call {
			got = append(got, fmt.Sprintf("%s:%d/%d", r.Version, r.Counts.Errors, r.Counts.Events))
		}
	}
	if fmt.Sprint(got) != want {
		t.Errorf("got %v, want %s", got, want)
	}
}

func TestRecentForgetsAndTotalsDoNot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var m Meter
		m.Keep([]*program.Program{newProgram("a"), newProgram("b")})
		for i := range 3 * slots {
			<-time.After(slotTime)
			m.Count(newProgram("a"), Call, ms, i < slots)
		}
		m.CountLateError(newProgram("a"), Call)
		checkCalls(t, m.Recent(), "[a:1/10]")
		<-time.After(2 * window)
		checkCalls(t, m.Recent(), "[]")
		checkCalls(t, m.Totals(), "[a:11/30 b:0/0]")
	})
}

func TestTakeReturnsEachEventOnce(t *testing.T) {
	var m Meter
	m.Count(newProgram("a"), Call, ms, false)
	checkCalls(t, m.Take(), "[a:0/1]")
	checkCalls(t, m.Take(), "[]")
	m.CountLateError(newProgram("a"), Call)
	checkCalls(t, m.Take(), "[a:1/0]")
	checkCalls(t, m.Totals(), "[a:1/1]")
}

func TestRetiredVersionsAreBoundedInNumberAndTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var m Meter
		for i := range 100 {
			<-time.After(time.Second)
			m.Keep([]*program.Program{newProgram(i)})
			m.Count(newProgram(i), Call, ms, true)
		}
		rows := Merge(m.Recent())
		if len(rows) != maxRetired+1 || rows[0].Version != fmt.Sprint(99-maxRetired) {
			t.Errorf("%d versions are left, from %s on", len(rows), rows[0].Version)
		}
		<-time.After(window + time.Second)
		checkCalls(t, m.Totals(), "[99:1/1]")
	})
}

func TestQuantilesSpanProcesses(t *testing.T) {
	var fast, slow Meter
	p := newProgram("a")
	for range 98 {
		fast.Count(p, Call, ms, false)
	}
	slow.Count(p, Call, 101*ms, false)
	slow.Count(p, Call, time.Hour, true)
	rows := Merge(fast.Recent(), slow.Recent())
	checkCalls(t, rows, "[a:1/100]")
	for q, want := range map[float64]time.Duration{.5: ms, .98: ms, .99: 250 * ms, 1: 0} {
		if got, ok := rows[0].Counts.Quantile(q); got != want || ok != (want != 0) {
			t.Errorf("quantile %v is %v, %v; want %v", q, got, ok, want)
		}
	}
}

func TestCountDoesNotAllocate(t *testing.T) {
	var m Meter
	p := newProgram("a")
	if n := testing.AllocsPerRun(100, func() { m.Count(p, Socket, ms, false) }); n != 0 {
		t.Errorf("%v allocations", n)
	}
}
