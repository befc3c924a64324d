//go:build slow

package workerstest

import (
	"path/filepath"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/e2e/pagetest"
)

// TestWorkerOfTheReadme follows the README's steps from a new project to a deployment.
func TestWorkerOfTheReadme(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	steps := pagetest.FindPart(t, pagetest.Read(t, "../../../../README.md"), "first worker")
	save(t, dir, files{"steps": steps})

	followPage(t, filepath.Join(dir, "steps"), dir, 7, "curl")
}
