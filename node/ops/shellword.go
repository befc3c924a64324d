package ops

import (
	"regexp"
	"strings"
)

var plainWord = regexp.MustCompile(`^[\w./@-]+$`)

// ShellWord quotes a name, if necessary, for a command that an operator is advised to run.
func ShellWord(name string) string {
	if plainWord.MatchString(name) {
		return name
	}
	return "'" + strings.ReplaceAll(name, "'", `'\''`) + "'"
}
