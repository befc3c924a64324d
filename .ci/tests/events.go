package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
)

// An event is a line of go test -json.
type event struct {
	Action  string
	Package string
	Test    string
	Output  string
}

// A testID names a test without its subtests. An empty name stands for the package itself.
type testID struct{ pkg, name string }

func (e event) id() testID {
	name, _, _ := strings.Cut(e.Test, "/")
	return testID{e.Package, name}
}

func (e event) isResult() bool {
	return e.Action == "pass" || e.Action == "fail" || e.Action == "skip"
}

// printEvents writes to w about what go test prints without -v, and copies the results to log. If
// strict, a skipped test is an error, and so is a run without tests: a test skips when a tool is
// missing, and its step would otherwise pass with nothing checked.
func printEvents(w, log io.Writer, events io.Reader, strict bool) error {
	p := printer{w: w, strict: strict, held: make(map[testID][]string)}
	lines := bufio.NewScanner(events)
	lines.Buffer(nil, 16<<20)

	for lines.Scan() {
		var e event
		if json.Unmarshal(lines.Bytes(), &e) != nil {
			fmt.Fprintln(w, lines.Text()) // from a wrapper of go test
			continue
		}
		if e.isResult() {
			if _, err := fmt.Fprintln(log, lines.Text()); err != nil {
				return err
			}
		}
		p.print(e)
	}

	switch {
	case lines.Err() != nil:
		return lines.Err()
	case strict && len(p.skipped) > 0:
		return fmt.Errorf("these tests were skipped: %s", strings.Join(p.skipped, ", "))
	case strict && p.ran == 0:
		return errors.New("no test has run")
	}
	return nil
}

// A printer holds the output of each test back until it knows that the test has failed.
type printer struct {
	w       io.Writer
	strict  bool
	held    map[testID][]string
	ran     int
	skipped []string
}

func (p *printer) print(e event) {
	id := e.id()
	switch {
	case e.Output == "PASS\n", strings.HasSuffix(e.Output, "[no test files]\n"):
	case e.Output != "" && e.Test == "":
		fmt.Fprint(p.w, e.Output)
	case e.Output != "":
		p.held[id] = append(p.held[id], e.Output)
	case !e.isResult(), e.Test != id.name:
	case e.Test == "":
		// After a panic or a timeout, tests have no result of their own.
		for other := range p.held {
			if other.pkg == id.pkg {
				p.release(other, e.Action == "fail")
			}
		}
	case e.Action == "skip":
		p.skipped = append(p.skipped, e.Test)
		p.release(id, p.strict)
	default:
		p.ran++
		p.release(id, e.Action == "fail")
	}
}

func (p *printer) release(id testID, show bool) {
	if show {
		fmt.Fprint(p.w, strings.Join(p.held[id], ""))
	}
	delete(p.held, id)
}
