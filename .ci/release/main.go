package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"time"
)

const (
	root       = "../.."
	dist       = root + "/dist"
	manual     = root + "/.cache/release/llms-full.txt" // the script build writes it
	repository = "https://github.com/ringfence/ringfence"
)

func main() {
	if err := runCommand(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "release:", err)
		os.Exit(1)
	}
}

func runCommand(args []string) error {
	switch {
	case len(args) > 1 && args[0] == "notices":
		return writeNotices(os.Stdout, args[1:])
	case len(args) == 4 && args[0] == "package":
		date, err := time.Parse(time.RFC3339, args[2])
		if err != nil {
			return err
		}
		return release{version: args[1], date: date.UTC(), notices: args[3]}.packageBinaries()
	}
	return errors.New("unknown arguments; run .ci/release/build")
}

// readOutput runs a program in dir with additional variables, and returns its standard output.
func readOutput(dir string, env []string, name string, args ...string) ([]byte, error) {
	c := exec.Command(name, args...)
	c.Dir, c.Stderr = dir, os.Stderr
	c.Env = append(c.Environ(), env...)
	out, err := c.Output()
	if err != nil {
		return nil, fmt.Errorf("cannot run %s: %w", c, err)
	}
	return out, nil
}
