package node

import "testing"

func TestWhatAllMembersRead(t *testing.T) {
	const unknown, old, current = 0, 1, formats + 1
	type member struct {
		heard       bool
		reads, says uint8
	}
	silent := member{}
	for name, c := range map[string]struct {
		others       []member
		stored, want uint8
	}{
		"alone":                     {nil, unknown, current},
		"the last update has ended": {[]member{{true, formats, old}}, old, current},
		"one is old": {[]member{{true, formats, current}, {true, 0, 0}},
			current, old},
		"one is old, and one silent":  {[]member{{true, 0, 0}, silent}, unknown, old},
		"one is newer":                {[]member{{true, 255, 255}}, unknown, current},
		"restarted while one is dead": {[]member{silent}, current, current},
		"restarted in an update":      {[]member{silent}, old, old},
		"joined while one is dead": {[]member{{true, formats, current}, silent}, unknown,
			current},
		"one went back while this slept": {[]member{{true, formats, old}, silent}, current, old},
		"one is of the last release":     {[]member{{true, formats - 1, formats}}, current, formats},
		"nobody knows, in an update": {[]member{{true, formats - 1, unknown}, silent}, unknown,
			unknown},
		"nobody knows": {[]member{{true, formats, unknown}, silent}, unknown,
			unknown},
	} {
		var e evidence
		for _, m := range c.others {
			e.add(m.heard, m.reads, m.says)
		}
		if got := e.allRead(c.stored); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}
