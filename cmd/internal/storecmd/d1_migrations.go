package storecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/bmatcuk/doublestar/v4"
	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/stores/d1"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/transport/client"
)

// migrations is a database with the files that it has yet to apply.
type migrations struct {
	d1.Migrations
	dir     string
	pending []string
}

var errNoMigrations = errors.New("cannot find migrations")

func findMigrations(ctx context.Context, cl *client.Client,
	db binding.Database) (*migrations, error) {
	pattern := cmp.Or(db.MigrationsPattern, "*.sql")
	entries, err := os.ReadDir(db.MigrationsDir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%w: %s does not exist; run `d1 migrations create`, or set "+
			"migrations_dir",
			errNoMigrations, cli.Shown(db.MigrationsDir))
	}
	names, failed := doublestar.Glob(os.DirFS(db.MigrationsDir), pattern, doublestar.WithFilesOnly(),
		doublestar.WithFailOnIOErrors())
	if err = cmp.Or(err, failed); err != nil {
		return nil, fmt.Errorf("cannot list the migrations of %s: %w", db.Binding, err)
	}
	// Editors and macOS leave hidden files beside the real ones.
	names = slices.DeleteFunc(names, func(name string) bool { return strings.Contains("/"+name, "/.") })
	if len(names) == 0 && slices.ContainsFunc(entries, fs.DirEntry.IsDir) {
		return nil, fmt.Errorf("%w: no file in %s matches %s; set migrations_pattern for files in "+
			"subdirectories", errNoMigrations, cli.Shown(db.MigrationsDir), pattern)
	}
	m := &migrations{dir: db.MigrationsDir, pending: []string{},
		Migrations: d1.Migrations{DB: cl.Object(binding.ClassD1, db.Key), Table: db.MigrationsTable}}
	if len(names) > 0 {
		if m.pending, err = m.ListPending(ctx, names); err != nil {
			return nil, fmt.Errorf("cannot list the migrations of %s: %w", db.Binding, err)
		}
	}
	return m, nil
}

// visitMigrations makes c call visit for each pending migration, and then print its name after
// label. The label in lower case is the field of the JSON.
func visitMigrations(a *shell.App, c *cobra.Command, label string,
	visit func(ctx context.Context, m *migrations, name string) error) *cobra.Command {
	t := addDatabaseTarget(c)
	c.Args, c.Example = shell.Exactly(1), fmt.Sprintf("  %s d1 migrations %s", a.Name, c.Use)
	c.RunE = func(_ *cobra.Command, args []string) error {
		ctx, cl, db, done, err := t.dialDatabase(args[0])
		if err != nil {
			return err
		}
		defer done()
		m, err := findMigrations(ctx, cl, db)
		if err != nil {
			return err
		}
		for _, name := range m.pending {
			if err := visit(ctx, m, name); err != nil {
				return err
			}
			if !t.JSON {
				fmt.Fprintf(a.Out, "%s: %s\n", label, cli.OnLine(name))
			}
		}
		if t.JSON {
			return shell.WriteJSON(a.Out, map[string]any{"object": m.DB.ID().String(),
				strings.ToLower(label): m.pending})
		}
		if len(m.pending) == 0 {
			fmt.Fprintf(a.Out, "No migrations to apply to %s.\n", m.DB.ID())
		}
		return nil
	}
	return c
}

func newMigrationsListCommand(a *shell.App) *cobra.Command {
	return visitMigrations(a, &cobra.Command{
		Use:   "list DB",
		Short: "List the migrations that a D1 database has yet to apply",
		Long: `List the files in migrations_dir that a D1 database has yet to apply. DB is a
binding or a database_name of the Wrangler file.`,
	}, "Pending", func(context.Context, *migrations, string) error { return nil })
}

func newMigrationsApplyCommand(a *shell.App) *cobra.Command {
	return visitMigrations(a, &cobra.Command{
		Use:   "apply DB",
		Short: "Apply the pending migrations of a D1 database",
		Long: `Apply the pending files in migrations_dir, in the order of their numbers. DB is
a binding or a database_name of the Wrangler file.

Each file is one transaction. If one fails, those before it stay applied.`,
	}, "Applied", func(ctx context.Context, m *migrations, name string) error {
		file, stop := trackSQLFile(a, filepath.Join(m.dir, name), cli.Shown(name))
		defer stop()
		if err := m.Apply(ctx, name, file); err != nil {
			return fmt.Errorf("cannot apply %s: %w", cli.Shown(name), err)
		}
		return nil
	})
}
