package storecmd

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/bmatcuk/doublestar/v4"
	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
)

func newMigrationsCreateCommand(a *shell.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "create DB MESSAGE",
		Short: "Create the file for the next migration of a D1 database",
		Long: `Create an empty migration in migrations_dir, named after the next number and
MESSAGE. DB is a binding or a database_name of the Wrangler file. The command
needs no cluster.`,
		Example: "  " + a.Name + " d1 migrations create DB 'add users'",
		Args:    shell.Exactly(2),
	}
	var t target
	shell.AddProjectFlags(c, &t.Project)
	c.Flags().BoolVar(&t.JSON, "json", false, "print JSON")
	c.RunE = func(c *cobra.Command, args []string) error {
		if strings.TrimSpace(args[1]) == "" {
			return shell.Usagef(c, "MESSAGE is empty")
		}
		db, err := t.findDatabase(args[0])
		if err != nil {
			return err
		}
		path, err := createMigration(db, args[1], time.Now())
		if err != nil {
			return fmt.Errorf("cannot create a migration: %w", err)
		}
		if t.JSON {
			return shell.WriteJSON(a.Out, map[string]any{"name": filepath.Base(path), "path": path})
		}
		fmt.Fprintf(a.Out, "Created %s\n", cli.OnLine(path))
		return nil
	}
	return c
}

// createMigration writes the file that Wrangler would, and returns its path.
func createMigration(db binding.Database, message string, now time.Time) (string, error) {
	if err := os.MkdirAll(db.MigrationsDir, 0o777); err != nil {
		return "", err
	}
	entries, err := os.ReadDir(db.MigrationsDir)
	if err != nil {
		return "", err
	}
	var last uint64
	for _, e := range entries {
		digits := strings.TrimSuffix(e.Name(), strings.TrimLeft(e.Name(), "0123456789"))
		// With a pattern, migrations may be directories.
		if n, err := strconv.ParseUint(digits, 10, 63); err == nil &&
			(strings.HasSuffix(e.Name(), ".sql") || e.IsDir() && db.MigrationsPattern != "") {
			last = max(last, n)
		}
	}
	name := fmt.Sprintf("%04d_%s.sql", last+1, strings.Map(replaceInFileName, message))
	if pattern := cmp.Or(db.MigrationsPattern, "*.sql"); !doublestar.MatchUnvalidated(pattern, name) {
		return "", fmt.Errorf("%s would never be applied, because it does not match "+
			"migrations_pattern; create the file with the tool that wrote the others", cli.Shown(name))
	}
	path := filepath.Join(db.MigrationsDir, name)
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o666)
	if err != nil {
		return "", err
	}
	_, err = fmt.Fprintf(f, "-- Migration number: %04d \t %s\n", last+1,
		now.UTC().Format("2006-01-02T15:04:05.000Z"))
	return path, cmp.Or(err, f.Close())
}

// replaceInFileName replaces spaces, and what would leave the directory or fail on Windows.
func replaceInFileName(r rune) rune {
	if unicode.IsControl(r) || strings.ContainsRune(` /\:*?"<>|`, r) {
		return '_'
	}
	return r
}
