//go:build slow

package storecmd

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor/workers/binding"
)

func TestNewMigrationGetsTheNextNumber(t *testing.T) {
	db := binding.Database{MigrationsDir: filepath.Join(t.TempDir(), "db", "migrations")}
	now := time.Date(2030, 5, 6, 7, 8, 9, 0, time.UTC)
	expect := func(message, want string) {
		t.Helper()
		path, err := createMigration(db, message, now)
		if err != nil || path != filepath.Join(db.MigrationsDir, want) {
			t.Fatalf("got %s, %v; want %s", path, err, want)
		}
	}
	expect("add users", "0001_add_users.sql")
	text, _ := os.ReadFile(filepath.Join(db.MigrationsDir, "0001_add_users.sql"))
	if string(text) != "-- Migration number: 0001 \t 2030-05-06T07:08:09.000Z\n" {
		t.Errorf("got %q", text)
	}
	for _, name := range []string{"9_b.sql", "seed.sql", "77_notes.md"} {
		if err := os.WriteFile(filepath.Join(db.MigrationsDir, name), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Mkdir(filepath.Join(db.MigrationsDir, "0041_c"), 0o700); err != nil {
		t.Fatal(err)
	}
	expect(`/../a\b`, "0010__.._a_b.sql")
	db.MigrationsPattern = "**/*.sql"
	expect("d", "0042_d.sql")
	db.MigrationsPattern = "*/migration.sql"
	if _, err := createMigration(db, "e", now); err == nil || !strings.Contains(err.Error(), "never") {
		t.Errorf("got %v for a file that the pattern excludes", err)
	}
}
