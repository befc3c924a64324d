package cli

import (
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
)

// parse reads arguments as the program does, for a command with one flag of each kind.
func parse(t *testing.T, args ...string) (join []string, timeout time.Duration, rate int,
	name string, rest []string, err error) {
	t.Helper()
	root := &cobra.Command{Use: "x", SilenceErrors: true, SilenceUsage: true}
	root.SetFlagErrorFunc(func(_ *cobra.Command, err error) error { return FlagError(err) })
	c := &cobra.Command{Use: "do", RunE: func(_ *cobra.Command, args []string) error {
		rest = args
		return nil
	}}
	c.Flags().StringSliceVar(&join, "join", nil, "")
	c.Flags().DurationVar(&timeout, "timeout", 0, "")
	c.Flags().IntVar(&rate, "rate", 0, "`bytes` a second")
	c.Flags().StringVar(&name, "name", "", "")
	c.Flags().Bool("json", false, "")
	root.AddCommand(c)
	LenientFlags(root)
	root.SetOut(io.Discard)
	root.SetArgs(GuardNumbers(root, append([]string{"do"}, args...)))
	err = root.Execute()
	return join, timeout, rate, name, rest, err
}

func TestFlagsAsPeopleWriteThem(t *testing.T) {
	for in, want := range map[string]time.Duration{"5s": 5 * time.Second, "5 s": 5 * time.Second,
		"5": 5 * time.Second, "0.5": time.Second / 2, "1m 30s": 90 * time.Second,
		"1d": 24 * time.Hour} {
		if _, got, _, _, _, err := parse(t, "--timeout", in); err != nil || got != want {
			t.Errorf("--timeout %q: %v, %v", in, got, err)
		}
	}
	for in, want := range map[string]int{"67108864": 64 << 20, "64MiB": 64 << 20, "64 MB": 64e6,
		"1.5k": 1500, "2g": 2e9, "7B": 7, "1GB": 1e9, "1Gi": 1 << 30, "1.073741824e+09": 1 << 30} {
		if _, _, got, _, _, err := parse(t, "--rate", in); err != nil || got != want {
			t.Errorf("--rate %q: %v, %v", in, got, err)
		}
	}
	if got, _, _, _, _, err := parse(t, "--join", "a:1, b:2", "--join", "c:3"); err != nil ||
		!slices.Equal(got, []string{"a:1", "b:2", "c:3"}) {
		t.Errorf("--join: %q, %v", got, err)
	}
	for _, args := range [][]string{{"--join", ""}, {"--join", " "}, {"--join", "a:1,"},
		{"--name="}, {"--timeout", ""}, {"--timeout", "9e99"}, {"--rate", "1.2345k5"},
		{"--rate", "0.1"}, {"--rate", "64QB"}, {"--rate", "1,5GB"}} {
		if _, _, _, _, _, err := parse(t, args...); err == nil ||
			!strings.Contains(err.Error(), strings.TrimSuffix(args[0], "=")) {
			t.Errorf("%q: %v; want an error that names the flag", args, err)
		}
	}
}

// A negative number is an argument and not a flag. The value of a flag arrives as it was typed.
func TestNegativeNumbers(t *testing.T) {
	_, _, _, name, rest, err := parse(t, "-5", "--name", "-42", "--json", "-0.5e3")
	if err != nil || name != "-42" || len(rest) != 2 {
		t.Fatalf("name %q, arguments %q, %v", name, rest, err)
	}
	for i, want := range []string{"-5", "-0.5e3"} {
		if got, err := ReadArgument(rest[i], nil); err != nil || string(got) != want {
			t.Errorf("%q: %s, %v", rest[i], got, err)
		}
	}
}
