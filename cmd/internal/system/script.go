package system

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// The rule: a command is typed if only launchers stand between it and a prompt. Every other program
// counts as a script. A list of script runners would never be complete, and each missing one would
// have its commands refused.
var (
	shells = []string{"sh", "ash", "bash", "csh", "dash", "fish", "ksh", "mksh", "tcsh", "zsh"}
	// These show a prompt if they have no arguments.
	interpreters = []string{"node", "nu", "pwsh", "python"}

	launchers = []string{"bunx", "doas", "go", "strace", "sudo", "time", "timeout"}
	// These launchers may pass the command through `sh -c`.
	shellLaunchers = []string{"find", "flock", "npm", "npx", "pnpm", "pnpx", "watch", "xargs",
		"yarn"}
	// The files of package managers, and of this command's own npm package.
	nodeLauncher = regexp.MustCompile(
		`(^|/)(corepack|p?np[mx](-cli)?|yarn(pkg|-[\d.]+)?|ringfence)(\.[cm]?js)?$`)
	// npm and its like name these as the script when they launch a typed command.
	launchEvents = []string{"", "npx", "bunx", "ringfence"}
)

// ancestor is a program on this command's terminal that has started it, directly or not.
type ancestor struct {
	name         string
	args         []string
	isFork       bool // it is a copy of its parent, such as a subshell
	isRedirected bool // its standard input is a file or a pipe
	controlsJobs bool // it has put the command in the foreground, as interactive shells do
}

// IsInScript reports whether a script has started this process, although it has a terminal. If the
// environment does not say so, and the ancestors are unknown, it returns false.
func IsInScript() bool {
	return os.Getenv("MAKELEVEL") != "" ||
		!slices.Contains(launchEvents, os.Getenv("npm_lifecycle_event")) ||
		hasScript(ancestors())
}

// hasScript judges the first ancestor that is not a launcher. The parent comes first.
func hasScript(all []ancestor) bool {
	for i, a := range all {
		isShell := slices.Contains(shells, a.name)
		switch {
		case a.isFork && i+1 < len(all), isLauncher(a.name, a.args):
		case isShell && slices.Index(a.args, "-c") == 0 &&
			i+1 < len(all) && isShellLauncher(all[i+1].name, all[i+1].args):
		case a.controlsJobs: // a shell, even if it is not listed; a script may use `set -m`
			return isShell && namesScript(a.args)
		default:
			return a.isRedirected || runsScript(a.name, a.args)
		}
	}
	return false
}

// runsScript reports whether a program with these arguments is neither a launcher nor a prompt.
func runsScript(name string, args []string) bool {
	switch {
	case isLauncher(name, args):
		return false
	case slices.Contains(shells, name):
		return namesScript(args)
	}
	return len(args) > 0 || !slices.Contains(interpreters, strings.TrimRight(name, "0123456789."))
}

// isLauncher reports whether a program runs the command that its arguments name.
func isLauncher(name string, args []string) bool {
	switch {
	case slices.Contains(shells, name):
		return len(args) > 1 && args[0] == "-c" && strings.Contains(args[1], `"$@"`)
	case name == "bun":
		return slices.Contains(args, "x") || slices.Contains(args, "ringfence")
	}
	return slices.Contains(launchers, name) || isShellLauncher(name, args)
}

func isShellLauncher(name string, args []string) bool {
	if name != "node" {
		return slices.Contains(shellLaunchers, name)
	}
	i := slices.IndexFunc(args, func(a string) bool { return !strings.HasPrefix(a, "-") })
	return i >= 0 && nodeLauncher.MatchString(args[i]) && !isOwnJavaScript(args[i])
}

// isOwnJavaScript tells a user's script from a package manager, and from this command's launcher.
func isOwnJavaScript(path string) bool {
	base := filepath.Base(path)
	return filepath.Ext(base) != "" && !strings.Contains(path, "node_modules/") &&
		!strings.HasPrefix(base, "yarn") && !strings.HasPrefix(base, "pnpm")
}

// namesScript reports whether a shell's arguments contain its commands, or name a file with them.
func namesScript(args []string) bool {
	readsInput := false // its other arguments are then no file names
	for i := 0; i < len(args); i++ {
		switch arg := args[i]; {
		case arg == "--rcfile", arg == "--init-file", arg == "--init-command":
			i++ // the option's value
		case strings.HasPrefix(arg, "--"):
		case !strings.HasPrefix(arg, "-") && !strings.HasPrefix(arg, "+"):
			return !readsInput
		case strings.Contains(arg, "i"): // an interactive shell counts as a prompt, even with -c
			return false
		case strings.Contains(arg, "c"):
			return true
		case strings.Contains(arg, "s"):
			readsInput = true
		case strings.ContainsAny(arg, "oO"):
			i++ // the option's name
		}
	}
	return false
}
