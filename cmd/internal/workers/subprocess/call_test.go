package subprocess

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"
)

var trial = Func[string, int]{Name: "trial", Run: obey, Time: 2 * time.Minute, Memory: 128 << 20}

func init() { trial.Serve() }

func recurse(n int) int {
	if n < 0 {
		return n
	}
	return recurse(n+1) + 1
}

// obey does what an order says, and otherwise returns the ID of its process.
func obey(order string) (int, error) {
	switch verb, rest, _ := strings.Cut(order, " "); verb {
	case "fail":
		return 0, errors.New("two\nlines")
	case "print":
		fmt.Print("noise\nwithout an end")
	case "panic":
		panic("broken")
	case "recurse":
		return recurse(0), nil
	case "allocate":
		var kept [][]byte
		for range 1024 {
			kept = append(kept, make([]byte, 1<<20))
		}
		_, err := io.Copy(io.Discard, os.Stdin)
		return len(kept), err
	case "hang":
		_, err := io.Copy(io.Discard, os.Stdin)
		return 0, err
	case "dial": // the connection closes only with the process
		c, err := net.Dial("tcp", rest)
		if err == nil {
			_, err = io.Copy(io.Discard, c)
		}
		return 0, err
	}
	return os.Getpid(), nil
}

func TestCallRunsInAnotherProcess(t *testing.T) {
	for _, order := range []string{"", "print", strings.Repeat("x", 4<<20)} {
		if id, err := trial.Call(t.Context(), order); err != nil || id == 0 || id == os.Getpid() {
			t.Errorf("%.10q: got the process %d, %v", order, id, err)
		}
	}
	if _, err := trial.Call(t.Context(), "fail"); fmt.Sprint(err) != "two\nlines" {
		t.Errorf("got %v", err)
	}
}

func TestCallOutlivesItsChild(t *testing.T) {
	for order, want := range map[string]string{"panic": "(panic: broken)",
		"recurse": "stack exceeds", "allocate": "more than 128 MiB", "hang": "after 50ms"} {
		f := trial
		if order == "hang" {
			f.Time = 50 * time.Millisecond
		}
		_, err := f.Call(t.Context(), order)
		if !errors.Is(err, ErrAborted) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", order, err, want)
		}
	}
}

// awaitChild lets start begin a child, calls end, and waits until that child has ended.
func awaitChild(t *testing.T, start func(order string) (end func())) {
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	deadline := time.Now().Add(time.Minute)
	_ = l.SetDeadline(deadline)
	end := start("dial " + l.Addr().String())
	c, err := l.Accept()
	end()
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	_ = c.SetDeadline(deadline)
	if _, err := io.Copy(io.Discard, c); errors.Is(err, os.ErrDeadlineExceeded) {
		t.Error("the child still runs")
	}
}

func TestChildEndsWithItsCaller(t *testing.T) {
	ended := make(chan error, 1)
	awaitChild(t, func(order string) func() {
		ctx, cancel := context.WithCancel(t.Context())
		go func() {
			_, err := trial.Call(ctx, order)
			ended <- err
		}()
		return cancel
	})
	if err := <-ended; !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
}

func TestChildEndsWithItsParent(t *testing.T) {
	const orderVariable = "SUBPROCESS_TEST_ORDER"
	if order := os.Getenv(orderVariable); order != "" {
		_, err := trial.Call(t.Context(), order)
		t.Fatalf("the parent was not killed: %v", err)
	}
	awaitChild(t, func(order string) func() {
		parent := exec.Command(findExecutable(), "-test.run=^"+t.Name()+"$")
		parent.Env = append(os.Environ(), orderVariable+"="+order)
		if err := parent.Start(); err != nil {
			t.Fatal(err)
		}
		return func() { _, _ = parent.Process.Kill(), parent.Wait() }
	})
}
