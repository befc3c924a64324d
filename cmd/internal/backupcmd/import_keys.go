package backupcmd

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/deploy/plan"
)

// doubtIDs returns why the IDs that the file's objects have stored may fail in the cluster, or "".
// Other deployments alone are no reason: a cluster keeps its keys when it deploys again.
func (s *secretCheck) doubtIDs(ctx context.Context, cl *shell.Asker) string {
	if len(s.names.Classes) == 0 {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, sourceTime)
	defer cancel()
	names, err := deploy.FetchNames(ctx, cl.Conn)
	if err != nil {
		return "Stored object IDs may be invalid here: " + shell.OneLine(err.Error())
	}
	if classes := s.findOtherKeys(names); len(classes) > 0 {
		return fmt.Sprintf("Stored object IDs of %s are invalid here: this cluster was deployed "+
			"first, and has other keys. Import into a cluster without a deployment instead",
			strings.Join(classes, ", "))
	}
	return ""
}

// findOtherKeys returns the file's classes whose keys the cluster lacks. One that is not deployed
// counts only if it has objects, because it may be that of a preview which is gone.
func (s *secretCheck) findOtherKeys(cluster plan.Names) (classes []string) {
	for name, exported := range s.names.Classes {
		here, known := cluster.Classes[name]
		if !exported.Deleted && (known || s.classes[name]) &&
			!bytes.Equal(here.Secret, exported.Secret) {
			classes = append(classes, name)
		}
	}
	slices.Sort(classes)
	return classes
}
