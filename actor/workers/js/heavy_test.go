package js

import (
	"testing"
	"time"
)

func TestRareLongStepsAreNotHeavy(t *testing.T) {
	var l longSteps
	now := time.Duration(0)
	for ; now < 5*heavyPeriod; now += heavyPeriod {
		l.add(now, heavyTime/2)
		if l.isHeavy(now) {
			t.Fatalf("it is heavy after %v", now)
		}
	}
	l.add(now, heavyTime/2)
	l.add(now, heavyTime/2)
	if !l.isHeavy(now+heavyPeriod) || l.isHeavy(now+2*heavyPeriod) {
		t.Errorf("it is heavy until %v, after steps at %v", l.heavyUntil, now)
	}
}
