package storecmd

import (
	"bufio"
	"bytes"
	"encoding/json"
	"io"
	"os"

	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
)

func printsToTerminal(a *shell.App) bool {
	f, ok := cli.Unfiltered(a.Out).(*os.File)
	return ok && shell.IsTerminal(f)
}

// openRawOutput returns the writer for a stored value. Pipes and files get its exact bytes. A
// terminal does not, because visitors often choose values, and it would obey their control codes.
func openRawOutput(a *shell.App) io.Writer {
	if printsToTerminal(a) {
		return a.Out
	}
	return cli.Unfiltered(a.Out)
}

// showProgress is ShowSteps if wanted. Progress would garble results on the same terminal.
func showProgress(a *shell.App, wanted bool,
	first string) (show func(string, ...any), stop func()) {
	if !wanted {
		return func(string, ...any) {}, func() {}
	}
	steps := a.ShowSteps(first)
	return steps.SetText, steps.Stop
}

// jsonList streams a JSON array or object. It escapes what cli.Terminal would, because its buffer
// may cut a character in two.
type jsonList struct {
	out      *bufio.Writer // keeps its first error, and returns it from each later write
	brackets string
	count    int
}

func newJSONList(out io.Writer, brackets string) *jsonList {
	return &jsonList{out: bufio.NewWriterSize(cli.Unfiltered(out), 64<<10), brackets: brackets}
}

// beginItem writes what precedes an item.
func (l *jsonList) beginItem() {
	separator := ","
	if l.count++; l.count == 1 {
		separator = l.brackets[:1]
	}
	_ = l.writeText(separator + "\n  ")
}

func (l *jsonList) writeText(text string) error {
	_, err := cli.Terminal{W: l.out}.Write([]byte(text))
	return err
}

// writeValue writes v on one line if indent is empty.
func (l *jsonList) writeValue(v any, indent string) error {
	var text bytes.Buffer
	encoder := json.NewEncoder(&text)
	encoder.SetIndent(indent, indent)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(v); err != nil {
		return err
	}
	_, err := cli.Terminal{W: l.out}.Write(bytes.TrimSuffix(text.Bytes(), []byte("\n")))
	return err
}

func (l *jsonList) addIndented(v any) error {
	l.beginItem()
	return l.writeValue(v, "  ")
}

// finish closes the list, unless its items have ended with an error: a part must not look whole.
func (l *jsonList) finish(err error) error {
	switch {
	case err != nil:
		return err
	case l.count == 0:
		_ = l.writeText(l.brackets + "\n")
	default:
		_ = l.writeText("\n" + l.brackets[1:] + "\n")
	}
	return l.out.Flush()
}
