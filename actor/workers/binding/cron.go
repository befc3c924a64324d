package binding

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// ReloadMethod tells a cron or queue object that a deployment may have changed its settings.
const ReloadMethod = "Reload"

const maxCronBytes = 256 // an expression is the name of its schedule

// CronTimes are the times of a cron trigger.
type CronTimes struct {
	Spec     string // for actor.Cron
	lastWeek bool
}

// Includes reports whether the trigger fires at t, which is a time of Spec. A Spec cannot express
// "the last Friday of the month".
func (c CronTimes) Includes(t time.Time) bool {
	return !c.lastWeek || t.AddDate(0, 0, 7).Month() != t.Month()
}

type cronField struct {
	name      string
	low, high int
	names     string // of the values from low on
	shift     int    // from Cloudflare's numbers to those of actor.Cron
}

const dayField, monthField, weekdayField = 2, 3, 4

var cronFields = [...]cronField{
	{"minute", 0, 59, "", 0},
	{"hour", 0, 23, "", 0},
	{"day", 1, 31, "", 0},
	{"month", 1, 12, "JAN FEB MAR APR MAY JUN JUL AUG SEP OCT NOV DEC", 0},
	{"weekday", 1, 7, "SUN MON TUE WED THU FRI SAT", -1},
}

// ParseCron translates an expression in Cloudflare's dialect, where weekday 1 is Sunday. It writes
// ranges and steps as lists, so that their meaning does not depend on the other dialect.
func ParseCron(expression string) (c CronTimes, err error) {
	fields := strings.Fields(strings.ToUpper(strings.ReplaceAll(expression, "?", "*")))
	switch {
	case len(expression) > maxCronBytes:
		return c, fmt.Errorf("it has more than %d bytes; split it", maxCronBytes)
	case len(fields) != len(cronFields):
		return c, errors.New("want five fields: minute, hour, day, month and weekday")
	case strings.Contains(fields[dayField], "W") || strings.Contains(fields[weekdayField], "#"):
		return c, errors.New("the signs W and # are not supported; fire daily, and check the " +
			"date in the handler")
	}
	day, isLast := strings.CutSuffix(fields[weekdayField], "L")
	if isLast && fields[dayField] == "*" && !strings.ContainsAny(day, ",-/*") {
		fields[weekdayField], c.lastWeek = cmp.Or(day, "SAT"), day != ""
	}
	var values [len(cronFields)][]int
	for i, f := range cronFields {
		if fields[i] == "*" || i == dayField && isDayFromEnd(fields[i]) {
			continue
		}
		if values[i], err = f.listValues(fields[i]); err != nil {
			return c, err
		}
		var items []string
		for _, n := range values[i] {
			items = append(items, strconv.Itoa(n+f.shift))
		}
		fields[i] = strings.Join(items, ",")
	}
	if !hasDate(values[dayField], values[monthField]) {
		return c, errors.New("its months have no such day")
	}
	c.Spec = strings.Join(fields, " ")
	return c, nil
}

// isDayFromEnd reports whether text is L, or an L-N that every month has.
func isDayFromEnd(text string) bool {
	n, _ := strconv.Atoi(strings.TrimPrefix(text, "L-"))
	return text == "L" || 0 < n && n < 28 && text == fmt.Sprint("L-", n)
}

// hasDate reports whether a leap year has one of the sorted days in one of the months.
func hasDate(days, months []int) bool {
	return days == nil || months == nil || slices.ContainsFunc(months, func(m int) bool {
		return time.Date(2000, time.Month(m), days[0], 0, 0, 0, 0, time.UTC).Day() == days[0]
	})
}

// listValues returns the sorted values of a field. A range may wrap around, as FRI-MON does.
func (f cronField) listValues(text string) (all []int, _ error) {
	size := f.high - f.low + 1
	for item := range strings.SplitSeq(text, ",") {
		span, every, hasStep := strings.Cut(item, "/")
		first, last, isRange := strings.Cut(span, "-")
		from, to, step := f.parseValue(first), f.high, 1
		switch {
		case span == "*":
			from = f.low
		case isRange:
			to = f.parseValue(last)
		case !hasStep:
			to = from
		}
		if hasStep {
			step, _ = strconv.Atoi(every) // the result of an error is out of range
		}
		if from < 0 || to < 0 || step < 1 || step > size {
			return nil, f.refuseItem(item)
		}
		for i := 0; i <= (to-from+size)%size; i += step {
			all = append(all, f.low+(from-f.low+i)%size)
		}
	}
	slices.Sort(all)
	return slices.Compact(all), nil
}

// parseValue returns -1 for a text that is not a value of the field.
func (f cronField) parseValue(text string) int {
	if i := slices.Index(strings.Fields(f.names), text); i >= 0 {
		return f.low + i
	}
	if n, err := strconv.Atoi(text); err == nil && f.low <= n && n <= f.high {
		return n
	}
	return -1
}

func (f cronField) refuseItem(item string) error {
	want := fmt.Sprintf("%d to %d", f.low, f.high)
	if f.names != "" {
		want += ", where 1 is " + f.names[:3]
	}
	return fmt.Errorf("the %s %q is invalid; want %s", f.name, item, want)
}
