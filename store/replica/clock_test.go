package replica

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestQuickClockIsNeverBehind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began, asked := time.Now(), 0
		c := quickClock{source: func() time.Duration { asked++; return time.Since(began) }}
		for range 1000 {
			if ahead := c.now() - time.Since(began); ahead < 0 || ahead > readingLife {
				t.Fatalf("the clock is %v ahead of its source", ahead)
			}
			time.Sleep(readingLife / 100)
		}
		if asked != 10 {
			t.Errorf("the source was asked %d times, want 10", asked)
		}
	})
}

func TestReadingEndsByEitherClock(t *testing.T) {
	const moment = time.Microsecond
	for what, age := range map[string]struct{ monotonic, wall time.Duration }{
		"the machine slept":                         {moment, time.Second},
		"the wall clock was set back":               {time.Second, moment},
		"it slept, and the wall clock was set back": {moment, -time.Second},
	} {
		if isFresh(age.monotonic, age.wall) {
			t.Errorf("a reading holds though %s", what)
		}
	}
}
