package nodetest_test

import (
	"errors"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/node/ops"
)

// admitPupil connects a pupil, who is reminded of last and then says next.
func admitPupil(t *testing.T, c *nodetest.Cluster, name, last, next string) *nodetest.Socket {
	t.Helper()
	s, err := c.Connect(t.Context(), "School", "a", &actor.SocketRequest{Path: name})
	if err != nil {
		t.Fatal(err)
	}
	if m, err := s.Receive(t.Context()); err != nil || m.Text != last {
		t.Fatalf("%s is reminded of %q, %v; want %s", name, m.Text, err, last)
	}
	recite(t, s, next)
	return s
}

func recite(t *testing.T, s *nodetest.Socket, n string) {
	t.Helper()
	err := s.Send(t.Context(), actor.Message{Text: n})
	m, errReceive := s.Receive(t.Context())
	if err := errors.Join(err, errReceive); err != nil || m.Text != n {
		t.Fatalf("said %s, and got %q, %v", n, m.Text, err)
	}
}

func TestSocketsCloseWithTheDataOfTheirObject(t *testing.T) {
	t.Parallel()
	for _, tool := range []string{"delete", "rewind", "replace"} {
		for _, state := range []string{"active", "idle", "moved"} {
			t.Run(tool+"/"+state, func(t *testing.T) {
				virtual(t, func(t *testing.T) { checkRevocation(t, tool, state) })
			})
		}
	}
}

func checkRevocation(t *testing.T, tool, state string) {
	ctx := t.Context()
	c, _ := startRewindable(t, 3, schools())
	operator := operatorAt(c, 0)
	old := admitPupil(t, c, "/ann", "0", "1")
	// The backup gets the close of a socket of the same gateway.
	if err := admitPupil(t, c, "/bob", "0", "1").Close(ctx, 1000, ""); err != nil {
		t.Fatal(err)
	}
	var lines []ops.Line
	for line, err := range operator.Export(ctx, ops.ExportOptions{}) {
		if err != nil {
			t.Fatal(err)
		}
		lines = append(lines, line)
	}
	load := func(existing ops.Existing) error {
		_, err := operator.Import(ctx, func(yield func(ops.Line, error) bool) {
			for i := 0; i < len(lines) && yield(lines[i], nil); i++ {
			}
		}, ops.ImportOptions{Existing: existing})
		return err
	}
	moment := mustMoment(t, c)
	recite(t, old, "2")

	// Neither a copy nor an import that changes nothing closes the socket.
	mustRewind(t, c, "School", "a", moment, "copy")
	if err := load(ops.Skip); err != nil {
		t.Fatal(err)
	}
	recite(t, old, "3")

	switch state {
	case "idle":
		time.Sleep(5 * time.Minute)
	case "moved":
		c.Move("School", "a")
	}
	var err error
	code, last, next, left := 1012, "1", "2", 1
	switch tool {
	case "delete":
		err = operator.Delete(ctx, ops.DeleteRequest{Object: "School/a"})
		code, last, next, left = 1000, "0", "1", 0
	case "rewind":
		mustRewind(t, c, "School", "a", moment, "")
	case "replace":
		err = load(ops.Replace)
	}
	if err != nil {
		t.Fatal(err)
	}

	fresh := admitPupil(t, c, "/ann", last, next)
	time.Sleep(time.Minute)
	// A gateway that has not found the next owner yet only learns that it is cut off.
	if why, _ := old.Closed(); why.Code != code && (state != "moved" || why.Code != 1012) {
		t.Errorf("the old socket is closed with %v; want %d", why, code)
	}
	if n, err := actor.Call[int](ctx, c.Client().Object("School", "a"), "Left", nil); n != left {
		t.Errorf("Closed has counted %d, %v; want %d", n, err, left)
	}
	if why, ok := fresh.Closed(); ok {
		t.Errorf("the new socket is closed with %v", why)
	}
}
