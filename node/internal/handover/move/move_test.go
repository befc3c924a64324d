package move

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/ring/util/script"
)

// TestScripts plays testdata/*.txt. "move" begins a move of a node that goes on, "stop LIMIT" one
// of a node that stops. All other lines are a time and the facts then; the indented line below each
// says what the Move wants done.
func TestScripts(t *testing.T) { script.Play(t, "testdata/*.txt", play) }

func play(t *testing.T, text string) string {
	var out strings.Builder
	var m Move
	for line := range strings.Lines(text) {
		line = strings.TrimRight(line, "\n")
		if strings.HasPrefix(line, "  ") {
			continue
		}
		fmt.Fprintln(&out, line)
		words := strings.Fields(line)
		if len(words) == 0 || words[0] == "#" {
			continue
		}
		switch words[0] {
		case "move":
			m = Begin(0)
		case "stop":
			m = Stop(0, parse(t, words[1]))
		default:
			do, again := m.Step(parse(t, words[0]), facts(t, words[1:]))
			if do == Pass || do == Cancel || do == Drop {
				fmt.Fprintf(&out, "  %s\n", do)
			} else if do == Drain && m.Calls() > 1 {
				fmt.Fprintf(&out, "  drain, calls %d; again at %v\n", m.Calls(), again)
			} else {
				fmt.Fprintf(&out, "  %s; again at %v\n", do, again)
			}
		}
	}
	return out.String()
}

func parse(t *testing.T, s string) time.Duration {
	d, err := time.ParseDuration(s)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func facts(t *testing.T, words []string) (f Facts) {
	for _, w := range words {
		switch w {
		case "able":
			f.Able = true
		case "hope":
			f.Hope = true
		case "paused":
			f.Paused = true
		case "quiet":
			f.Quiet = true
		default:
			t.Fatalf("no fact is called %q", w)
		}
	}
	return f
}

// A Move never asks to be called again at once without wanting something done: its loop would spin.
func TestStepAdvances(t *testing.T) {
	for _, m := range []Move{Begin(0), Stop(0, 0), Stop(0, time.Second), Stop(0, 25*time.Second)} {
		for bits := range 16 {
			f := Facts{Able: bits&1 != 0, Hope: bits&2 != 0, Paused: bits&4 != 0,
				Quiet: bits&8 != 0}
			m, now := m, time.Duration(0)
			for range 100_000 {
				do, again := m.Step(now, f)
				if do == Pass || do == Cancel || do == Drop {
					break
				}
				f.Paused = do == DrainNow || f.Paused && do != Resume
				if again <= now {
					t.Fatalf("limit %v, facts %+v: at %v it wants %q, and to be called again at %v",
						m.limit, f, now, do, again)
				}
				now = again
			}
			if now > Patience+Pause+Rest {
				t.Errorf("limit %v, facts %+v: the move goes on at %v", m.limit, f, now)
			}
		}
	}
}
