package movecmd

import (
	"bufio"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/cmd/internal/shell/system"
	"github.com/ringfence/ringfence/transport/saved"
)

// The lists that people write.
const (
	namesFile   = "names.txt"
	idsFile     = "ids.txt"
	unnamedFile = "unnamed.txt" // in the directory of the download
)

const maxLine = 1 << 20

// readLines returns the lines of a file that are not blank, and false if there is no such file.
// Other spaces stay, because a name may have them.
func readLines(path string) (iter.Seq2[string, error], bool) {
	if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
		return nil, false
	}
	return func(yield func(string, error) bool) {
		f, err := os.Open(path)
		if err != nil {
			yield("", err)
			return
		}
		defer f.Close()

		lines := bufio.NewScanner(saved.NewReader(f))
		lines.Buffer(nil, maxLine)
		for number := 1; lines.Scan(); {
			for line := range strings.SplitSeq(lines.Text(), "\r") {
				if err := saved.CheckUTF8([]byte(line)); err != nil {
					yield("", fmt.Errorf("line %d %w", number, err))
					return
				}
				line = strings.TrimPrefix(line, "\ufeff")
				if strings.TrimSpace(line) != "" && !yield(line, nil) {
					return
				}
				number++
			}
		}
		if err := lines.Err(); errors.Is(err, saved.ErrWide) {
			yield("", fmt.Errorf("the file %w", err))
		} else if err != nil {
			yield("", fmt.Errorf("%w; write one entry on each line", err))
		}
	}, true
}

// cleanID removes what surrounds an ID that was copied from JSON or from a table.
func cleanID(line string) string { return strings.ToLower(strings.Trim(line, " \t\"',#")) }

const unnamedHelp = `# These objects have data and no name, so only idFromString reaches them.
# That is right for those from newUniqueId. For any other, write a space and
# its name at the end of its line, and upload again.
`

var unnamedLine = regexp.MustCompile(`^\s*([^\s#]+/#[0-9a-f]+)(?:[ \t]+(.*?))?\s*$`)

// readGivenNames returns the names in a download's unnamedFile, by the label of their object.
func readGivenNames(dir string) (map[string]string, error) {
	names, path := map[string]string{}, filepath.Join(dir, unnamedFile)
	lines, found := readLines(path)
	if !found {
		return names, nil
	}

	for line, err := range lines {
		m := unnamedLine.FindStringSubmatch(line)
		switch text := strings.TrimSpace(line); {
		case err != nil:
			return nil, fmt.Errorf("%s: %w", path, err)
		case text == "" || text[0] == '#':
		case m == nil:
			return nil, fmt.Errorf("%s has the line %.100q; want CLASS/#ID, a space and a name", path,
				line)
		case m[2] != "":
			names[m[1]] = m[2]
		}
	}
	return names, nil
}

// writeUnnamed lists objects in a download's unnamedFile, and keeps the names that it has.
func writeUnnamed(dir string, unnamed []string, given map[string]string) error {
	path := filepath.Join(dir, unnamedFile)
	if _, err := os.Stat(path); err != nil && len(unnamed) == 0 {
		return nil
	}

	var text strings.Builder
	text.WriteString(unnamedHelp)
	labels := slices.AppendSeq(slices.Clone(unnamed), maps.Keys(given))
	slices.Sort(labels)
	for _, label := range slices.Compact(labels) {
		fmt.Fprintln(&text, strings.TrimSpace(label+" "+given[label]))
	}

	// People's work is in it, so a kill must not leave half a file.
	return system.ReplaceFile(path, []byte(text.String()), 0o600)
}
