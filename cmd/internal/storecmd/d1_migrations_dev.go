package storecmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/ringfence/ringfence/actor/workers/stores/d1"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/cmd/internal/shell/hook"
	"github.com/ringfence/ringfence/transport/client"
)

// Migrate applies the pending migrations of all databases of a project, for dev. A database needs
// no directory of migrations.
func Migrate(ctx context.Context, cl *client.Client, o *hook.Outline, w io.Writer) error {
	for _, db := range o.Databases {
		if _, err := os.Stat(db.MigrationsDir); errors.Is(err, fs.ErrNotExist) {
			continue
		}
		m, err := findMigrations(ctx, cl, db)
		if err != nil {
			return err
		}

		for _, name := range m.pending {
			shown := cli.Shown(name)
			file := d1.File{
				Open: func() (io.ReadCloser, error) { return openText(filepath.Join(m.dir, name)) },
				Warn: func(text string) { fmt.Fprintf(w, "Warning: %s: %s\n", shown, text) },
			}
			if err := m.Apply(ctx, name, file); err != nil {
				return fmt.Errorf("cannot apply %s to %s: %w", shown, db.Binding, err)
			}
			fmt.Fprintf(w, "Applied %s to %s.\n", shown, db.Binding)
		}
	}
	return nil
}
