package work

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
)

const layout = "2006-01-02 15:04Z07:00"

func milli(t *testing.T, text string) int64 {
	t.Helper()
	at, err := time.Parse(layout, text)
	if err != nil {
		t.Fatal(err)
	}
	return at.UnixMilli()
}

func TestCronTimes(t *testing.T) {
	const friday = "2027-01-01 12:00Z"
	for _, c := range []struct{ why, spec, zone, from, want string }{
		{"a gap", "30 2 * * *", "Europe/Berlin", "2027-03-27 12:00Z",
			"2027-03-28 03:00+02:00, 2027-03-29 02:30+02:00"},
		{"several times in a gap are one", "*/20 2,3 * * *", "Europe/Berlin", "2027-03-27 12:00Z",
			"2027-03-28 03:00+02:00, 2027-03-28 03:20+02:00"},
		{"a repeated hour", "30 2 * * *", "Europe/Berlin", "2027-10-30 12:00Z",
			"2027-10-31 02:30+02:00, 2027-11-01 02:30+01:00"},
		{"from within its repetition", "30 2,3 * * *", "Europe/Berlin", "2027-10-31 02:10+01:00",
			"2027-10-31 03:30+01:00"},
		{"any hour, from within it", "30 * * * *", "Europe/Berlin", "2027-10-31 02:10+01:00",
			"2027-10-31 02:30+01:00, 2027-10-31 03:30+01:00"},
		{"any minute of it", "*/30 2 31 10 *", "Europe/Berlin", friday,
			"2027-10-31 02:00+02:00, 2027-10-31 02:30+02:00, 2027-10-31 02:00+01:00, " +
				"2027-10-31 02:30+01:00, 2028-10-31 02:00+01:00"},
		{"hourly", "@hourly", "Europe/Berlin", "2027-10-31 02:00+02:00", "2027-10-31 02:00+01:00"},
		{"half an hour again", "*/20 * * * *", "Australia/Lord_Howe", "2027-04-04 01:40+11:00",
			"2027-04-04 01:40+10:30, 2027-04-04 02:00+10:30"},
		{"odd days that are Mondays", "0 0 */2 * MON", "", friday,
			"2027-01-11 00:00Z, 2027-01-25 00:00Z"},
		{"a gap", "0 2 * * *", "America/New_York", "2027-03-13 12:00Z",
			"2027-03-14 03:00-04:00, 2027-03-15 02:00-04:00"},
		{"a repeated hour", "0 * * * *", "America/New_York", "2027-11-07 00:30-04:00",
			"2027-11-07 01:00-04:00, 2027-11-07 01:00-05:00, 2027-11-07 02:00-05:00"},
		{"a gap of half an hour", "15 2 * * *", "Australia/Lord_Howe", "2027-10-02 00:00Z",
			"2027-10-03 02:30+11:00, 2027-10-04 02:15+11:00"},
		{"half an hour twice", "45 1 * * *", "Australia/Lord_Howe", "2027-04-03 00:00Z",
			"2027-04-04 01:45+11:00, 2027-04-05 01:45+10:30"},
		{"no midnight", "0 0 * * *", "America/Sao_Paulo", "2018-11-03 12:00Z",
			"2018-11-04 01:00-02:00, 2018-11-05 00:00-02:00"},
		{"a day's last hour twice", "30 23 * * *", "America/Sao_Paulo", "2019-02-16 12:00Z",
			"2019-02-16 23:30-02:00, 2019-02-17 23:30-03:00"},
		{"a missing day", "0 12 * * *", "Pacific/Apia", "2011-12-29 13:00-10:00",
			"2011-12-31 00:00+14:00, 2011-12-31 12:00+14:00"},
		{"the end of a distant leap year", "0 12 * * *", "Europe/Berlin", "2040-12-30 12:00Z",
			"2040-12-31 12:00+01:00, 2041-01-01 12:00+01:00"},
		{"weekday 7", "0 0 * * 7", "", friday, "2027-01-03 00:00Z, 2027-01-10 00:00Z"},
		{"up to weekday 7", "0 0 * * 6-7", "", friday,
			"2027-01-02 00:00Z, 2027-01-03 00:00Z, 2027-01-09 00:00Z"},
		{"day or weekday", "0 0 5 * 1", "", friday,
			"2027-01-04 00:00Z, 2027-01-05 00:00Z, 2027-01-11 00:00Z"},
		{"30 February or a Monday", "0 0 30 2 1", "", friday, "2027-02-01 00:00Z"},
		{"29 February", "0 0 29 2 *", "", "2095-01-01 00:00Z",
			"2096-02-29 00:00Z, 2104-02-29 00:00Z"},
		{"the 31st", "0 0 31 * *", "UTC", friday, "2027-01-31 00:00Z, 2027-03-31 00:00Z"},
		{"the last day", "0 0 L * *", "Europe/Berlin", "2027-12-31 12:00Z",
			"2028-01-31 00:00+01:00, 2028-02-29 00:00+01:00, 2028-03-31 00:00+02:00, " +
				"2028-04-30 00:00+02:00"},
		{"the end of February", "0 0 l 2 *", "", friday, "2027-02-28 00:00Z, 2028-02-29 00:00Z"},
		{"the last day in a list", "0 0 15,L * *", "", friday,
			"2027-01-15 00:00Z, 2027-01-31 00:00Z"},
		{"before the last day", "0 0 L-1 * *", "", friday, "2027-01-30 00:00Z, 2027-02-27 00:00Z"},
		{"the last day or a Monday", "0 0 L * 1", "", "2027-01-20 00:00Z",
			"2027-01-25 00:00Z, 2027-01-31 00:00Z, 2027-02-01 00:00Z"},
		{"not now", "0 12 * * *", "", friday, "2027-01-02 12:00Z"},
		{"tabs and a line's end", " 0\t8  * *\t*\r\n", "", friday, "2027-01-02 08:00Z"},
		{"a byte order mark", "\ufeff0 8 * * *\n", "", friday, "2027-01-02 08:00Z"},
		{"a zone from a file", "0 8 * * *", " Europe/Berlin\r\n", friday, "2027-01-02 08:00+01:00"},
		{"names", "0 8 * Feb,MAR mon-FRI", "", friday, "2027-02-01 08:00Z"},
		{"up to Sunday", "0 8 * * sat-sun", "", friday,
			"2027-01-02 08:00Z, 2027-01-03 08:00Z, 2027-01-09 08:00Z"},
		{"leading zeros", "05 08 * * *", "", friday, "2027-01-02 08:05Z"},
		{"a step as long as the hour", "*/60 * * * *", "", friday, "2027-01-01 13:00Z"},
		{"a word", "@daily", "Asia/Kolkata", friday, "2027-01-02 00:00+05:30"},
		{"a word", "@hourly\n", "", friday, "2027-01-01 13:00Z"},
		{"a word", "@weekly", "", friday, "2027-01-03 00:00Z"},
	} {
		tab, err := When{Spec: c.spec, Zone: c.zone}.parse()
		if err != nil {
			t.Errorf("%s: %v", c.why, err)
			continue
		}
		at := milli(t, c.from)
		for want := range strings.SplitSeq(c.want, ", ") {
			if at = tab.after(at); at != milli(t, want) {
				t.Errorf("%s: %q in %q runs at %s, want %s", c.why, c.spec, c.zone,
					time.UnixMilli(at).In(tab.zone).Format(layout), want)
			}
		}
	}
}

func TestBadCronsAreRefused(t *testing.T) {
	bad := []When{{Spec: "0 8 * * *", Zone: "Mars/Olympus"}, {Spec: "0 8 * * *", Zone: "Local"},
		{Spec: "0 8 * * *", Zone: "localtime"}, {Spec: "0 8 * * *", Zone: "+02:00"}}
	for _, spec := range []string{"", " ", "0 0 30 2 *", "0 0 31 4,6 *", "* * * *", "0 0 8 * * *",
		"60 * * * *", "0 24 * * *", "0 0 0 * *", "0 0 * 13 *", "0 0 * * 8", "*/0 * * * *",
		", * * * *", "0 0 LW * *", "0 0 15W * *", "0 0 * * 5#3", "0 0 * * 5L", "0 0 L-30 2 *",
		"0 0 , * 1", "0 8 * * * /bin/job", "@every 5m", "@reboot", "TZ=UTC 0 8 * * *", "daily",
		"H * * * *", "h/5 * * * *", "0 H(0-7) * * *", "Hx * * * *", "every 0s", "every day",
		strings.Repeat("1,", maxSpec) + "1 * * * *"} {
		bad = append(bad, When{Spec: spec})
	}
	for _, w := range bad {
		_, err := state{}.object().SetSchedule(Schedule{Name: "job", When: w}, nil, 1000)
		if !errors.Is(err, actor.ErrBadArgument) || !strings.Contains(err.Error(), `"job"`) ||
			strings.Contains(err.Error(), "option") {
			t.Errorf("%.30q in %q: %v; want a bad argument with the name", w.Spec, w.Zone, err)
		}
	}
}

func TestMissedTimesBecomeOneRun(t *testing.T) {
	for _, c := range []struct{ spec, now, runs, next string }{
		{"0 8 * * *", "2027-01-02 08:00+01:00", "2027-01-02 08:00+01:00", "2027-01-03 08:00+01:00"},
		{"0 8 * * *", "2027-07-09 07:59+02:00", "2027-07-08 08:00+02:00", "2027-07-09 08:00+02:00"},
		{"* * * * *", "2057-01-01 00:00Z", "2057-01-01 00:00Z", "2057-01-01 00:01Z"},
		{"* * 2 1 *", "2030-12-01 00:00Z", "2030-01-02 23:59+01:00", "2031-01-02 00:00+01:00"},
		{"* * * * *", "2027-10-31 02:30+01:00", "2027-10-31 02:30+01:00", "2027-10-31 02:31+01:00"},
	} {
		s := state{}
		o, now := s.object(), milli(t, c.now)
		s.apply(o.SetSchedule(Schedule{Name: "c", When: When{Spec: c.spec, Zone: "Europe/Berlin"}},
			nil, milli(t, "2027-01-01 12:00Z")))
		turn, err := o.Turn(now, nil, false)
		if err != nil || turn.Run == nil || turn.Run.For != milli(t, c.runs) {
			t.Fatalf("%q at %s: %+v, %v; want a run for %s", c.spec, c.now, turn.Run, err, c.runs)
		}
		_, next, err := o.Ran(turn.Run, End{Now: now})
		if err != nil || next.For != milli(t, c.next) {
			t.Errorf("%q at %s: next is %+v, %v; want %s", c.spec, c.now, next, err, c.next)
		}
	}
}
