// Command site makes the manual from the pages of the repository. Run it in the top directory:
//
//	go run ./.ci/site text     prints the manual as one text, which releases ship as llms-full.txt
//	go run ./.ci/site build    writes the static site to .cache/site/html; needs mdBook
//
// The file navigation.txt lists the pages in their order. The search and the text leave out its
// appendix. The step site of .ci/run installs mdBook, builds the site and tests it.
// After that, this saves screenshots at 1,280 and 380 pixels:
//
//	go test -tags slow ./.ci/site -site.pictures DIRECTORY
package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

const (
	configDir = ".ci/site"
	bookDir   = ".cache/site"
	htmlDir   = bookDir + "/html"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "site:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	if len(args) != 1 || args[0] != "text" && args[0] != "build" {
		return errors.New("usage: go run ./.ci/site text|build")
	}

	m, err := readManual(os.DirFS("."))
	if err != nil {
		return err
	}

	if args[0] == "build" {
		return build(m)
	}
	_, err = os.Stdout.WriteString(m.fullText())
	return err
}

// build runs mdBook on a copy of the pages, because it wants them in a folder of their own.
func build(m *manual) error {
	if err := os.RemoveAll(bookDir); err != nil {
		return err
	}
	if err := os.CopyFS(bookDir, os.DirFS(configDir+"/book")); err != nil {
		return err
	}

	files, err := m.siteFiles()
	if err != nil {
		return err
	}
	if err := writeFiles(bookDir+"/src", files); err != nil {
		return err
	}
	if err := configure(m); err != nil {
		return err
	}

	mdbook := exec.Command("mdbook", "build", bookDir)
	mdbook.Stdout = os.Stdout
	mdbook.Stderr = os.Stderr
	if err := mdbook.Run(); err != nil {
		return fmt.Errorf("cannot run mdBook: %w; .ci/run site installs it", err)
	}

	// llms.txt links to the pages as Markdown, which mdBook leaves out.
	files["llms.txt"] = []byte(m.index())
	files["llms-full.txt"] = []byte(m.fullText())
	return writeFiles(htmlDir, files)
}

// configure gives mdBook the navigation, and the pages that its search leaves out.
func configure(m *manual) error {
	config, err := os.ReadFile(bookDir + "/book.toml")
	if err != nil {
		return err
	}
	return writeFiles(bookDir, map[string][]byte{
		"book.toml":      append(config, m.searchConfig()...),
		"src/SUMMARY.md": []byte(m.summary()),
	})
}

func writeFiles(dir string, files map[string][]byte) error {
	for name, data := range files {
		file := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(file, data, 0o644); err != nil {
			return err
		}
	}
	return nil
}
