package demo

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"time"
)

// claims prints what the demonstration claims and what it found.
type claims struct {
	w     io.Writer
	json  bool
	began time.Time
	held  int
}

// claim is one line of the output.
type claim struct {
	Step  int     `json:"step"`
	Claim string  `json:"claim"`
	OK    bool    `json:"ok"`
	Seen  string  `json:"seen"`
	At    float64 `json:"at_seconds"` // since the start of the demonstration
}

// check prints a claim with what was found. It returns an error if the claim does not hold.
func (c *claims) check(step int, text string, err error, format string, args ...any) error {
	line := claim{
		Step:  step,
		Claim: text,
		OK:    err == nil,
		Seen:  fmt.Sprintf(format, args...),
		At:    float64(time.Since(c.began).Milliseconds()) / 1000,
	}
	word := "ok"
	if err != nil {
		word, line.Seen = "FAILED", strings.ReplaceAll(err.Error(), "\n", "; ")
	} else {
		c.held++
	}
	var write error
	if c.json {
		e := json.NewEncoder(c.w)
		e.SetEscapeHTML(false)
		write = e.Encode(line)
	} else {
		_, write = fmt.Fprintf(c.w, "%5.1fs  %d  %-6s  %-59s  %s\n", line.At, step, word, text,
			line.Seen)
	}
	if err != nil {
		return fmt.Errorf("a claim failed: %s: %w", text, err)
	}
	return write
}
