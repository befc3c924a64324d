package backupcmd

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/deploy/plan"
	"github.com/ringfence/ringfence/node/ops"
)

// omittedSecrets has the names of the secrets that an export has no values for, by Worker.
type omittedSecrets map[string][]string

// note returns a line without the values of secrets, and remembers their names.
func (o omittedSecrets) note(l ops.Line) ([]byte, error) {
	if l.Object != deploy.TableID.String() {
		return l.JSON, nil
	}
	line, names, err := deploy.OmitSecrets(l.JSON)
	maps.Copy(o, names)
	return line, err
}

// findMissing returns the secrets without a value that the work of a class may need. An empty class
// stands for all. Stores, queues and workflows may serve any Worker, and a class in Go needs none.
func findMissing(t *plan.Table, class string) omittedSecrets {
	missing := omittedSecrets{}
	isShared := class == "" || strings.HasPrefix(class, "Ringfence")
	for name, w := range t.Workers {
		if len(w.Omitted) > 0 && (isShared || t.Names.Classes[class].Worker == name) {
			missing[name] = w.Omitted
		}
	}
	return missing
}

// maxPuts is how many secrets of a Worker get a command each.
const maxPuts = 5

// listCommands returns the lines with which the user of a program sets the secrets.
func (o omittedSecrets) listCommands(program string) string {
	var b strings.Builder
	for _, worker := range slices.Sorted(maps.Keys(o)) {
		names := o[worker]
		if len(names) > maxPuts {
			fmt.Fprintf(&b, "  %s secret bulk FILE --name %s  # NAME=value lines for %s\n", program,
				cli.OnLine(worker), cli.OnLine(strings.Join(names, ", ")))
			continue
		}
		for _, name := range names {
			fmt.Fprintf(&b, "  %s secret put %s --name %s\n", program, cli.OnLine(name),
				cli.OnLine(worker))
		}
	}
	return b.String()
}
