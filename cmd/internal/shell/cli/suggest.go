package cli

import (
	"errors"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// SuggestCommand returns "; did you mean …?" with the subcommands of c that resemble typed, or "".
func SuggestCommand(c *cobra.Command, typed string) string {
	var names []string
	for _, sub := range c.Commands() {
		// Cobra counts swapped letters as two mistakes, which is too many for a short name.
		if !sub.Hidden && oneSlip(strings.ToLower(typed), sub.Name()) {
			names = append(names, sub.Name())
		}
	}
	if names == nil && typed != "" {
		c.SuggestionsMinimumDistance = min(2, len(typed)/3)
		names = c.SuggestionsFor(typed)
	}
	return formatSuggestions(names)
}

// SuggestFlag is like SuggestCommand, for an error of the flag parser.
func SuggestFlag(c *cobra.Command, err error) string {
	unknown, ok := errors.AsType[*pflag.NotExistError](err)
	if !ok || unknown.GetSpecifiedName() == removedFlag {
		return ""
	}
	typed := unknown.GetSpecifiedName()
	if letters := unknown.GetSpecifiedShortnames(); letters != "" { // such as -json
		typed, _, _ = strings.Cut(letters, "=")
	}
	var names []string
	c.Flags().VisitAll(func(f *pflag.Flag) {
		if !f.Hidden {
			names = append(names, "--"+f.Name)
		}
	})
	return formatSuggestions(nearestNames(typed, names))
}

// SuggestName is like SuggestCommand, for the nearest of some names.
func SuggestName(typed string, known []string) string {
	const most = 3 // a Worker may have many similar previews
	names := nearestNames(typed, slices.Sorted(slices.Values(known)))
	return formatSuggestions(names[:min(len(names), most)])
}

func nearestNames(typed string, known []string) (names []string) {
	best := 1
	for _, name := range known {
		switch n := likeness(words(typed), words(name)); {
		case n > best:
			names, best = []string{name}, n
		case n == best:
			names = append(names, name)
		}
	}
	return names
}

func formatSuggestions(names []string) string {
	if len(names) == 0 {
		return ""
	}
	return "; did you mean " + strings.Join(slices.Compact(names), " or ") + "?"
}
