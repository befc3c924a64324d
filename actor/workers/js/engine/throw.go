package engine

import "fmt"

// Thrown is an error that says which exception it becomes.
type Thrown struct{ Name, Message string }

func (t *Thrown) Error() string { return t.Message }

// Throw returns an error for a Func. name is that of a class of errors, such as TypeError, or of a
// DOMException.
func Throw(name, format string, args ...any) error {
	return &Thrown{name, fmt.Sprintf(format, args...)}
}
