package cli

import (
	"errors"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/ringfence/ringfence/ring/util/duration"
)

// lenient is the value of a flag that accepts what people write: "5 s" and "5" for 5s, "64 MB" for
// bytes, "a, b" for a list. It refuses an empty value, which usually comes from a variable that is
// not set. The flag's default would then do something that the user does not want: --join "" would
// form a new cluster.
type lenient struct {
	pflag.Value
	kind string
}

// Kinds of flags in addition to those that pflag names.
const bytesKind = "bytes"

// forms shows a valid value for each kind of flag.
var forms = map[string]string{
	"bool":     "true or false, or nothing for true",
	"duration": "a duration, such as 10s, 5m or 1h30m",
	"int":      "a whole number, such as 3",
	"float64":  "a number, such as 0.5",
	bytesKind:  "a number of bytes, such as 67108864, 64MB or 64MiB",
}

const verbatim = "verbatim"

// MarkVerbatim exempts a flag from [LenientFlags], because even an empty value has a meaning.
func MarkVerbatim(f *pflag.Flag) { f.Annotations = map[string][]string{verbatim: {}} }

// LenientFlags makes the flags of a command and its subcommands lenient.
func LenientFlags(c *cobra.Command) {
	wrap := func(f *pflag.Flag) {
		kind := f.Value.Type()
		if _, done := f.Value.(lenient); done || kind == "bool" || f.Annotations[verbatim] != nil {
			return
		}
		if name, _ := pflag.UnquoteUsage(f); kind == "int" && name == bytesKind {
			kind = bytesKind
		}
		f.Value = lenient{f.Value, kind}
		// pflag hides an empty default only for types that it knows.
		if f.DefValue == "[]" || f.DefValue == "0s" {
			f.DefValue = ""
		}
	}
	c.Flags().VisitAll(wrap)
	c.PersistentFlags().VisitAll(wrap)
	for _, sub := range c.Commands() {
		LenientFlags(sub)
	}
}

// UnwrapValue returns the value with which a flag was defined.
func UnwrapValue(f *pflag.Flag) pflag.Value {
	if l, ok := f.Value.(lenient); ok {
		return l.Value
	}
	return f.Value
}

func (l lenient) Set(s string) error {
	if strings.TrimSpace(s) == "" {
		return errEmpty
	}
	var err error
	switch l.kind {
	case "duration":
		var d time.Duration
		d, err = duration.ParseOrSeconds(s)
		s = d.String()
	case bytesKind:
		s, err = cleanBytes(s)
	case "int", "float64":
		s = strings.TrimSpace(s)
	case "stringSlice":
		s, err = cleanList(s)
	}
	if err == nil {
		err = l.Value.Set(s)
	}
	if form := forms[l.kind]; err != nil && form != "" {
		return errors.New("want " + form)
	}
	return err
}

var errEmpty = errors.New("the value is empty: give one, or leave the flag out")

// cleanBytes returns a number of bytes without a unit. 1 MB is 1,000,000 bytes, and 1 MiB is
// 1,048,576.
func cleanBytes(s string) (string, error) {
	s = strings.ToLower(strings.ReplaceAll(s, " ", ""))
	digits := strings.TrimRight(s, "abcdefghijklmnopqrstuvwxyz")
	n, err := strconv.ParseFloat(digits, 64)
	if err != nil {
		return "", err
	}

	// ParseBytes gets only the unit: it would read 1,5GB as 15 GB and 0.1 as 0, and refuse 1e9.
	unit, err := humanize.ParseBytes("1" + s[len(digits):])
	if err != nil {
		return "", err
	}
	if n *= float64(unit); n != math.Trunc(n) || n > math.MaxInt {
		return "", errors.New("not a whole number of bytes")
	}
	return strconv.FormatInt(int64(n), 10), nil
}

// cleanList removes the spaces around the values of a list. It refuses empty values.
func cleanList(s string) (string, error) {
	all := strings.Split(s, ",")
	for i, v := range all {
		if all[i] = strings.TrimSpace(v); all[i] == "" {
			return "", errors.New("the list has an empty value")
		}
	}
	return strings.Join(all, ","), nil
}

// removedFlag stands in the units that setup has written up to 0.7.0.
const removedFlag = "tls-renew"

// FlagError names the mistake in a flag, and the remedy.
func FlagError(err error) error {
	if e, ok := errors.AsType[*pflag.NotExistError](err); ok && e.GetSpecifiedName() == removedFlag {
		return errors.New("--tls-renew is gone, because a node with ca.key in --tls always renews " +
			"its certificate: leave the flag out; if setup has written it, run setup again")
	}
	if e, ok := errors.AsType[*pflag.InvalidValueError](err); ok {
		why := e.Unwrap()
		if kind := e.GetFlag().Value.Type(); kind == "bool" { // lenient does not wrap these
			why = errors.New("want " + forms[kind])
		}
		return fmt.Errorf("--%s %s: %v", e.GetFlag().Name, Shown(e.GetValue()), why)
	}
	return err
}

// userInfo is the name and password in a URL.
var userInfo = regexp.MustCompile(`//[^/]*@`)

// Shown returns a value as an error message shows it: in quotes if it would be misread without
// them, and without the password that a URL may have.
func Shown(s string) string {
	s = userInfo.ReplaceAllString(s, "//…@")
	if s == "" || strings.ContainsAny(s, " \t\n\"'") {
		return fmt.Sprintf("%q", s)
	}
	return s
}

// GuardNumbers prevents a negative number that is an argument from being read as a flag. No flag
// begins with a digit, and JSON may begin with a space, so it puts a space before the number. It
// does not change the values of flags.
func GuardNumbers(root *cobra.Command, args []string) []string {
	c, _, err := root.Find(args)
	if err != nil {
		c = root
	}
	takesValue := func(arg string) bool {
		name, long := strings.CutPrefix(arg, "--")
		if !long || strings.Contains(name, "=") {
			return false
		}
		f := c.Flag(name)
		return f != nil && f.NoOptDefVal == ""
	}
	out := make([]string, len(args))
	for i, s := range args {
		if len(s) > 1 && s[0] == '-' && s[1] >= '0' && s[1] <= '9' &&
			(i == 0 || !takesValue(args[i-1])) {
			s = " " + s
		}
		out[i] = s
	}
	return out
}

// JoinPreview turns `--preview false`, as Wrangler takes it, into one argument. The parser would
// take false for an argument of the command.
func JoinPreview(args []string) []string {
	i := slices.Index(args, "--preview")
	if i < 0 || i+1 == len(args) || args[i+1] != "false" || slices.Contains(args[:i], "--") {
		return args
	}
	return slices.Concat(args[:i], []string{"--preview=false"}, args[i+2:])
}
