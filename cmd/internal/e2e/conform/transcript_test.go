//go:build slow

package conform

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
)

// An exchange is a line of a transcript that is not indented, with the indented lines after it.
type exchange struct {
	command string
	answer  []string
	under   map[string][]string // the answers that differ, by compatibility date
}

type transcript []exchange

func parseTranscript(text string) (all transcript) {
	date := ""
	for line := range strings.Lines(text) {
		line = strings.TrimRight(line, "\r\n")
		answer, indented := strings.CutPrefix(line, "  ")
		other, dated := strings.CutPrefix(line, "under ")
		if len(all) == 0 || !indented && !dated {
			all, date = append(all, exchange{command: line, under: map[string][]string{}}), ""
			continue
		}
		e := &all[len(all)-1]
		switch {
		case dated:
			date = other
		case date == "":
			e.answer = append(e.answer, answer)
		default:
			lines, at, n := []string{answer}, len(e.under[date]), 0
			if _, err := fmt.Sscanf(answer, sameLines, &n); err == nil && at+n <= len(e.answer) {
				lines = e.answer[at : at+n]
			}
			e.under[date] = append(e.under[date], lines...)
		}
	}
	return all
}

// sameLines stands for lines that another date does not change.
const sameLines = "(%d unchanged)"

func (all transcript) format() string {
	var b strings.Builder
	for _, e := range all {
		b.WriteString(e.command + "\n")
		for _, line := range e.answer {
			b.WriteString("  " + line + "\n")
		}
		for _, date := range slices.Sorted(maps.Keys(e.under)) {
			b.WriteString("under " + date + "\n")
			for _, line := range abbreviate(e.under[date], e.answer) {
				b.WriteString("  " + line + "\n")
			}
		}
	}
	return b.String()
}

func abbreviate(lines, usual []string) (short []string) {
	same := 0
	for i, line := range lines {
		if i >= len(usual) || line != usual[i] {
			short, same = append(short, line), 0
			continue
		}
		if same++; same > 1 {
			short = short[:len(short)-1]
		}
		short = append(short, fmt.Sprintf(sameLines, same))
	}
	return short
}

// find returns the arguments of the first command with this verb.
func (all transcript) find(verb string) (args []string, found bool) {
	for _, e := range all {
		if words := strings.Fields(e.command); len(words) > 0 && words[0] == verb {
			return words[1:], true
		}
	}
	return nil, false
}

func (all transcript) has(verbs ...string) bool {
	return slices.ContainsFunc(verbs, func(verb string) bool {
		_, found := all.find(verb)
		return found
	})
}

// compare describes the answers that differ from those recorded under a date, which is "" for the
// project's own. The lines that `differs` names for the engine must differ instead. Wrangler has
// the engine "", and no excuses.
func (all transcript) compare(got transcript, date, engine string) (faults []string) {
	var excuses []string
	for i, e := range got {
		if verb, _, _ := strings.Cut(e.command, " "); engine != "" && excusesUnder(verb, date,
			engine) {
			excuses = append(excuses, e.command)
		}
		g, w := e.answer, all[i].answer
		if dated, ok := all[i].under[date]; ok {
			w = dated
		}
		for pending := len(w) > 0; pending && len(excuses) > 0; excuses = excuses[1:] {
			verb, rest, _ := strings.Cut(excuses[0], " ")
			name, _, _ := strings.Cut(rest, " | ")
			var ours, theirs []string
			g, ours = cutCase(g, name)
			w, theirs = cutCase(w, name)
			if slices.Equal(ours, theirs) && (date == "" || strings.Contains(verb, "@"+date)) {
				faults = append(faults, "the answers are equal; remove the line "+excuses[0])
			}
		}
		if !slices.Equal(g, w) {
			faults = append(faults, fmt.Sprintf("%.200s%s", e.command, describeDifference(g, w)))
		}
	}
	return faults
}

// excusesUnder reports whether a verb is `differs`, and each of its @CONDITIONs is among those met.
func excusesUnder(verb string, met ...string) bool {
	parts := strings.Split(verb, "@")
	return parts[0] == "differs" &&
		!slices.ContainsFunc(parts[1:], func(c string) bool { return !slices.Contains(met, c) })
}

func cutCase(lines []string, name string) (rest, cut []string) {
	for _, line := range lines {
		if name == "*" || strings.HasPrefix(strings.TrimPrefix(line, "| "), name+": ") {
			cut = append(cut, line)
		} else {
			rest = append(rest, line)
		}
	}
	return rest, cut
}

func describeDifference(got, want []string) string {
	var b strings.Builder
	extra := slices.DeleteFunc(slices.Clone(got), func(s string) bool {
		return slices.Contains(want, s)
	})
	for _, line := range want {
		if slices.Contains(got, line) {
			continue
		}
		fmt.Fprintf(&b, "\nwant %.1000s", line)
		name, _, _ := strings.Cut(strings.TrimPrefix(line, "| "), ": ")
		var ours []string
		if extra, ours = cutCase(extra, name); ours != nil {
			fmt.Fprintf(&b, "\ngot  %.1000s", strings.Join(ours, "\n     "))
		}
	}
	for _, line := range extra {
		fmt.Fprintf(&b, "\ngot  %.1000s", line)
	}
	if b.Len() == 0 {
		return fmt.Sprintf("\nwant %q\ngot  %q", want, got)
	}
	return b.String()
}

func TestOnlyMarkedLinesMayDiffer(t *testing.T) {
	const commands = "differs b | why\nGET /\n"
	const text = commands + "  200\n  a: 1\n  b: 1\nunder 2024\n  (1 unchanged)\n  a: 0\n" +
		"  (1 unchanged)\n"
	want := parseTranscript(text)
	if got := want.format(); got != text {
		t.Errorf("the transcript has become:\n%s", got)
	}
	for _, c := range []struct{ date, a, b, fault string }{
		{"", "1", "2", ""}, {"", "0", "2", "want a: 1"}, {"", "1", "1", "remove the line"},
		{"2024", "0", "2", ""}, {"2024", "1", "2", "want a: 0"},
	} {
		got := parseTranscript(commands + "  200\n  a: " + c.a + "\n  b: " + c.b)
		faults := strings.Join(want.compare(got, c.date, "quickjs"), "\n")
		if (faults == "") != (c.fault == "") || !strings.Contains(faults, c.fault) {
			t.Errorf("%+v: got %q", c, faults)
		}
	}
}

func TestALineMayDifferOnOneEngine(t *testing.T) {
	const command = "differs@quickjs a | why\nGET /\n"
	want, got := parseTranscript(command+"  a: 1"), parseTranscript(command+"  a: 2")
	for engine, faults := range map[string]int{"quickjs": 0, "v8": 1, "": 1} {
		if found := want.compare(got, "", engine); len(found) != faults {
			t.Errorf("the engine %q has the faults %q", engine, found)
		}
	}
}
