//go:build slow

package dev

import (
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"
)

// TestLastingChild: a program has ended even if its child still holds its output open.
func TestLastingChild(t *testing.T) {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	defer w.Close() // ends the child
	c := exec.Command("sh", "-c", "cat <&3 & echo bye")
	c.ExtraFiles, c.Stderr = []*os.File{r}, io.Discard
	var out strings.Builder
	p, err := Start(c, &out)
	if err != nil {
		t.Fatal(err)
	}
	select {
	case <-p.Done:
	case <-time.After(10 * time.Second):
		t.Fatal("the end of the program was not noticed")
	}
	if p.Err != nil || out.String() != "bye\n" {
		t.Errorf("it printed %q and ended with %v", &out, p.Err)
	}
}
