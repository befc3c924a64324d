package work

import (
	"fmt"
	"strconv"
	"strings"
)

// cronFields are the fields of a line, each with the number of its values.
var cronFields = [...]struct {
	name   string
	values int
}{{"minute", 60}, {"hour", 24}, {"day", 31}, {"month", 12}, {"weekday", 7}}

// FindDoubt says what in a valid cron line does not do what it seems to, or returns "".
func (w When) FindDoubt() string {
	if !strings.ContainsAny(w.Spec, "/-") {
		return ""
	}
	fields := strings.Fields(tidy(w.Spec))
	if len(fields) != len(cronFields) {
		return ""
	}
	for i, f := range cronFields {
		for item := range strings.SplitSeq(fields[i], ",") {
			span, step, _ := strings.Cut(item, "/")
			if strings.HasPrefix(span, "*-") || strings.HasPrefix(span, "?-") {
				return fmt.Sprintf("%.20q means every %s; write a step as */5, or a range as 1-5",
					span, f.name)
			}
			if n, _ := strconv.Atoi(step); n > f.values {
				return fmt.Sprintf("%.20q matches only its first %s, because a step ends with its "+
					"field; use actor.Every for such an interval", item, f.name)
			}
		}
	}
	return ""
}
