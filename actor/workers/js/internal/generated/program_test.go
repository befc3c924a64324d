package generated

import (
	"fmt"
	"iter"
	"slices"
	"strings"
)

// statement is JavaScript in which each %s stands for one of the blocks.
type statement struct {
	text   string
	blocks []block
}

type block struct {
	statements []statement
	isMethod   bool // the class gets the statements as a method, and %s becomes its name
}

// program has the blocks of a constructor, of an alarm's handler and of a caller.
type program statement

// placeholder stands for a program's name, which is also that of its class.
const placeholder = "Program"

const programText = `export class Program extends Base {
  constructor(ctx, env) {
    super(ctx, env)%s}
  async wake(isFirst) {%s}%s
}
classes.Program = Program
callers.Program = async (caller) => {%s}
`

func (p program) String() string {
	var w writer
	constructor := w.block(p.blocks[0], "  ")
	handler := w.block(p.blocks[1], "  ")
	caller := w.block(p.blocks[2], "")
	return fmt.Sprintf(programText, constructor, handler, strings.Join(w.methods, ""), caller)
}

// writer turns blocks into text, and collects their methods.
type writer struct{ methods []string }

// block returns the text between the braces of a block whose last line has the indentation.
func (w *writer) block(b block, indent string) string {
	if b.isMethod {
		body := w.block(block{statements: b.statements}, "  ")
		name := fmt.Sprint("m", len(w.methods))
		w.methods = append(w.methods, fmt.Sprintf("\n  async %s() {%s}", name, body))
		return name
	}

	var text strings.Builder
	for _, s := range b.statements {
		var inner []any
		for _, b := range s.blocks {
			inner = append(inner, w.block(b, indent+"  "))
		}
		fmt.Fprintf(&text, "\n"+indent+"  "+s.text, inner...)
	}
	return text.String() + "\n" + indent
}

// smaller yields s without each of the statements within it, outer ones first. Each result still
// has only one right answer, because no statement relies on its neighbours for its order.
func (s statement) smaller() iter.Seq[statement] {
	return func(yield func(statement) bool) {
		for i, b := range s.blocks {
			for j := range b.statements {
				if !yield(s.replace(i, j)) {
					return
				}
			}
		}
		for i, b := range s.blocks {
			for j, inner := range b.statements {
				for less := range inner.smaller() {
					if !yield(s.replace(i, j, less)) {
						return
					}
				}
			}
		}
	}
}

// replace returns a copy of s with other statements in place of statement j of block i.
func (s statement) replace(i, j int, with ...statement) statement {
	s.blocks = slices.Clone(s.blocks)
	s.blocks[i].statements = slices.Replace(slices.Clone(s.blocks[i].statements), j, j+1, with...)
	return s
}
