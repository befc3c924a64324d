package hook

import (
	"os"
	"path/filepath"
)

// projectFiles are the files that make a directory a Workers project.
var projectFiles = []string{"wrangler.json", "wrangler.jsonc", "wrangler.toml",
	".wrangler/deploy/config.json", "cloudflare.config.ts"}

// FindProject returns the nearest directory with a Workers project, from the working directory
// upwards: ".", "..", and so on. It returns "" if there is none.
func FindProject() string {
	var below os.FileInfo
	for dir := "."; ; dir = filepath.Join(dir, "..") {
		info, err := os.Stat(dir)
		if err != nil || os.SameFile(info, below) { // the root is its own parent
			return ""
		}
		for _, name := range projectFiles {
			if _, err := os.Stat(filepath.Join(dir, name)); err == nil {
				return dir
			}
		}
		below = info
	}
}
