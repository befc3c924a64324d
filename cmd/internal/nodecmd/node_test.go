//go:build slow

package nodecmd

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/shell"
)

// TestToken: the file comes before the environment, and an empty secret is a mistake.
func TestToken(t *testing.T) {
	file := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(file, []byte("from file\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ env, file, want, mistake string }{
		{"from environment\n", "", "from environment", ""},
		{"from environment", file, "from file", ""},
		{" ", "", "", "RINGFENCE_TOKEN is empty"},
		{"", file + "-2", "", "no such file"},
	} {
		t.Setenv(shell.TokenEnv, c.env)
		token, err := readToken(c.file)
		if token != c.want || (err == nil) != (c.mistake == "") ||
			err != nil && !strings.Contains(err.Error(), c.mistake) {
			t.Errorf("%+v: got %q, %v", c, token, err)
		}
	}
	if err := os.Unsetenv(shell.TokenEnv); err != nil {
		t.Fatal(err)
	}
	if token, err := readToken(""); token != "" || err != nil {
		t.Errorf("without both: %q, %v", token, err)
	}
}
