package shell

import (
	"encoding/json"
	"fmt"
	"io"
	"regexp"
	"strings"

	"github.com/ringfence/ringfence/cmd/internal/shell/system"
)

// Plural returns a number with its noun, such as "2 nodes".
func Plural(n int, what string) string {
	if n == 1 {
		return "1 " + what
	}
	return fmt.Sprintf("%d %ss", n, what)
}

// WriteJSON writes the result of a command for --json.
func WriteJSON(w io.Writer, v any) error {
	e := json.NewEncoder(w)
	e.SetEscapeHTML(false)
	e.SetIndent("", "  ")
	return e.Encode(v)
}

// unfoldedLog restores the line breaks that slog has escaped, so that a developer can read objects
// and stacks. Each Write is one record.
type unfoldedLog struct{ w io.Writer }

func (l unfoldedLog) Write(b []byte) (int, error) {
	_, err := io.WriteString(l.w, quotedValue.ReplaceAllStringFunc(string(b), unfold.Replace))
	return len(b), err
}

var unfold = strings.NewReplacer(`\\`, `\\`, `\n`, "\n        ")

var quotedValue = regexp.MustCompile(`"(?:[^"\\]|\\.)*"`)

// QuotePath returns a path in a form that can be pasted into a shell.
func QuotePath(path string) string {
	if strings.HasPrefix(path, "-") {
		path = "./" + path
	}
	return system.QuoteWord(path)
}
