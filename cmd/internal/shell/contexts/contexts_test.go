package contexts

import (
	"os"
	"path/filepath"
	"testing"
)

func setHome(t *testing.T, dir string) {
	for _, name := range []string{"HOME", "XDG_CONFIG_HOME", "AppData"} {
		t.Setenv(name, dir)
	}
}

// A service's user often has the home /dev/null.
func TestHomeThatIsNoDirectoryHasNoContexts(t *testing.T) {
	home := filepath.Join(t.TempDir(), "null")
	if err := os.WriteFile(home, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	setHome(t, home)
	if f, err := Read(); err != nil || len(f.Contexts) != 0 {
		t.Errorf("got %v, %v", f, err)
	}
}
