package devcmd

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/transport/client"
)

// saveEdits writes a patch for each running version whose edits from the console u would
// overwrite. `deploy` asks instead, but nobody is there to answer a reload.
func (p *devProject) saveEdits(ctx context.Context, cl *client.Client, u *deploy.Upload) error {
	if p.findWorker(u.Worker) == nil { // a bound Worker's edits are those of its cluster
		return nil
	}
	table, _, err := deploy.List(ctx, cl)
	if err != nil || table.Workers[u.Worker] == nil {
		return err
	}

	for _, v := range table.Workers[u.Worker].Running() {
		running, err := deploy.DownloadSources(ctx, cl, v)
		if err != nil {
			return err
		}
		lost := running.ListLostEdits(u.Sources)
		if len(lost) == 0 {
			continue
		}

		file := filepath.Join(p.data, u.Worker+"-"+v.ID+".patch")
		if err := os.WriteFile(file, []byte(running.Patch(nil)), 0o600); err != nil {
			return fmt.Errorf("cannot save the console's edits, which a reload would overwrite: %w",
				err)
		}
		fmt.Fprintf(p.say, "Warning: this reload replaces the console's edits of %s. To get them "+
			"back, run: git apply %s\n", cli.OnLine(strings.Join(lost, ", ")), file)
	}
	return nil
}
