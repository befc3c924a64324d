package sqlite_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/ringfence/ringfence/actor/sqlite/pagefile"
)

func TestScrubRefusesOnlyADamagedDatabase(t *testing.T) {
	scrub := func(file []byte) error {
		path := filepath.Join(t.TempDir(), "db")
		if err := os.WriteFile(path, file, 0o600); err != nil {
			t.Fatal(err)
		}
		local, err := pagefile.OpenLocal(t.Context(), path)
		if err != nil {
			t.Fatal(err)
		}
		defer local.Close()
		return local.(pagefile.Scrubber).Scrub(path + ".scrubbed")
	}

	file := buildFile(t, checkedSchema)
	if err := scrub(file); err != nil {
		t.Errorf("intact: %v", err)
	}

	// A leaf replaces the root of the table, so that nothing leads to the other leaves.
	const size = pagefile.PageSize
	copy(file[size:2*size], file[3*size:])
	if err := scrub(file); err == nil {
		t.Error("the rows of unreachable pages were silently dropped")
	}
}
