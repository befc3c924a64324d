//go:build slow

package overlay

import "testing"

func TestCopiedWorkHasNoCauses(t *testing.T) {
	c, err := decodeLine([]byte(`{"object":"C/k",
		"schedules":[{"name":"s","method":"M","at":"2100-01-01T00:00:00Z","cause":7}],
		"messages":[{"to":"C/b","method":"M","cause":8}]}`))
	if err != nil {
		t.Fatal(err)
	}
	if s, m := c.Work.Schedules[0], c.Work.Messages[0]; s.Cause() != 0 || m.Cause != 0 {
		t.Errorf("got %+v and %+v", s, m)
	}
}
