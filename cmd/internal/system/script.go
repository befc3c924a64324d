package system

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
)

var (
	shells       = []string{"sh", "ash", "bash", "dash", "ksh", "zsh"}
	interpreters = []string{"python", "ruby", "perl", "php"}
	taskRunners  = []string{"make", "gmake", "just", "task"}
	// npm and its like name these as the script when they launch a typed command.
	launchEvents = []string{"", "npx", "bunx", "ringfence"}
)

// IsInScript reports whether a script has started this process, although it has a terminal. In
// doubt it returns false.
func IsInScript() bool {
	return os.Getenv("MAKELEVEL") != "" ||
		!slices.Contains(launchEvents, os.Getenv("npm_lifecycle_event")) ||
		hasAncestor(runsScript)
}

// runsScript reports whether a program with these arguments takes its commands from a file.
func runsScript(name string, args []string) bool {
	switch {
	case slices.Contains(shells, name):
		return namesScript(args)
	case slices.Contains(interpreters, strings.TrimRight(name, "0123456789.")):
		return slices.ContainsFunc(args, func(a string) bool { return !strings.HasPrefix(a, "-") })
	case name == "node":
		i := slices.IndexFunc(args, func(a string) bool { return !strings.HasPrefix(a, "-") })
		return i >= 0 && isOwnJavaScript(args[i])
	}
	return slices.Contains(taskRunners, name)
}

// isOwnJavaScript tells a user's script from a package manager, and from this command's launcher.
func isOwnJavaScript(path string) bool {
	base := filepath.Base(path)
	return filepath.Ext(base) != "" && !strings.Contains(path, "node_modules/") &&
		!strings.HasPrefix(base, "yarn") && !strings.HasPrefix(base, "pnpm")
}

// namesScript reports whether a shell with these arguments takes its commands from a file.
func namesScript(args []string) bool {
	for i := 0; i < len(args); i++ {
		switch arg := args[i]; {
		case arg == "--rcfile", arg == "--init-file":
			return false
		case strings.HasPrefix(arg, "--"):
		case !strings.HasPrefix(arg, "-") && !strings.HasPrefix(arg, "+"):
			return true
		case strings.ContainsAny(arg, "cis"):
			return false
		case strings.ContainsAny(arg, "oO"):
			i++ // the option's name
		}
	}
	return false
}
