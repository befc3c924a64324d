package statuscmd

import (
	"fmt"
	"io"
	"strings"

	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/node/ops"
)

// writeDifferences shows how the programs of the nodes differ, for example during an update.
func writeDifferences(w io.Writer, all []ops.ClassDifference) {
	if len(all) == 0 {
		return
	}
	fmt.Fprintln(w, "\nCLASS\tNODE\tSTATE VERSION\tLACKS")
	for _, d := range all {
		for _, n := range d.Nodes {
			lacks := strings.Join(n.Lacks, ", ")
			if n.Missing {
				lacks = "the class"
			}
			fmt.Fprintf(w, "%s\t%s\t%d\t%s\n", cli.OnLine(d.Class), n.Node, n.State,
				cli.OnLine(lacks))
		}
	}
}
