package shell

import (
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/actor"
)

// ObjectArgument reads the only argument of a command about one object.
func ObjectArgument(c *cobra.Command, args []string) (string, error) {
	id, err := actor.ParseID(args[0])
	if err != nil {
		return "", Usagef(c, "%v", err)
	}
	return id.String(), nil
}

// CheckPrefix refuses a prefix that is not UTF-8. JSON encoding would alter it, and it would match
// other objects.
func CheckPrefix(c *cobra.Command, prefix string) error {
	if !utf8.ValidString(prefix) {
		return Usagef(c, "--prefix %q: object keys must be valid UTF-8", prefix)
	}
	return nil
}
