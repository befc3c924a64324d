package r2folder

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"iter"
	"regexp"
	"strings"

	"golang.org/x/text/unicode/norm"

	"github.com/ringfence/ringfence/actor/workers/stores/r2"
)

// The directories that a folder has beside its files.
const (
	MetadataDir = ".r2-metadata"
	EscapedDir  = "r2-escaped"

	describedDir = MetadataDir + "/files"
	draftDir     = MetadataDir + "/drafts"
)

const maxName = 255 // bytes, on all common file systems

// notOnWindows matches a name that Windows refuses, changes, or may take for a device or for the
// short form of another name.
var notOnWindows = regexp.MustCompile(`(?i)[\\:*?"<>|]|[. ]$|~\d+(\.[^.]{0,3})?$|` +
	`^(con|prn|aux|nul|conin\$|conout\$|(com|lpt)[0-9¹²³]) *(\.|$)`)

// canBeName reports whether a key can be a path in a folder on the system goos. Control characters
// cannot, because tools print names as they are.
func canBeName(key, goos string) bool {
	first, _, _ := strings.Cut(key, "/")
	if !fs.ValidPath(key) || key == "." || strings.ContainsFunc(key, isControl) ||
		strings.EqualFold(first, MetadataDir) || strings.EqualFold(first, EscapedDir) {
		return false
	}
	for name := range strings.SplitSeq(key, "/") {
		if len(name) > maxName || goos == "windows" && notOnWindows.MatchString(name) {
			return false
		}
	}
	return true
}

// isSameName reports whether a file system may list a file that was created as a under the name b.
func isSameName(a, b string) bool {
	return strings.EqualFold(norm.NFC.String(a), norm.NFC.String(b))
}

func isControl(r rune) bool { return r < ' ' || r >= 0x7f && r <= 0x9f }

var (
	notPortable = regexp.MustCompile(`[^\w.-]`)
	escapedName = regexp.MustCompile(`^` + EscapedDir + `/[0-9a-f]{32}-[\w.-]*$`)
)

// escapeKey returns a path that is valid on all systems, and that no other key has. It ends as the
// key does, so that people recognize it and it keeps its extension.
func escapeKey(key string) string {
	end := notPortable.ReplaceAllString(key, "_")
	end = strings.TrimRight(end[max(len(end)-80, 0):], ".")
	return EscapedDir + "/" + hashName(key) + "-" + end
}

// hashName has 128 bits, because visitors may choose keys, and could look for a collision.
func hashName(name string) string {
	sum := sha256.Sum256([]byte(name))
	return fmt.Sprintf("%x", sum[:16])
}

// nameMetadata returns the path of a file's metadata.
func nameMetadata(name string) string {
	const extension = ".json"
	start := strings.LastIndexByte(name, '/') + 1
	if len(name[start:]+extension) > maxName {
		name = name[:start] + hashName(name[start:])
	}
	return describedDir + "/" + name + extension
}

// Listed is a file of a bucket.
type Listed struct {
	r2.File
	IsParent bool // another key begins with this one and a slash
}

// MarkParents finds keys such as a beside a/b in a sorted list. The one file a is then escaped, and
// not all files below it. Only keys such as a.txt stand between the two, so few files wait.
func MarkParents(sorted iter.Seq2[r2.File, error]) iter.Seq2[Listed, error] {
	return func(yield func(Listed, error) bool) {
		var waiting []r2.File // each key is a prefix of the next
		for f, err := range sorted {
			if err != nil {
				yield(Listed{}, err)
				return
			}
			for ; len(waiting) > 0; waiting = waiting[:len(waiting)-1] {
				last := waiting[len(waiting)-1]
				if f.Key < last.Key+"/" {
					break
				}
				if !yield(Listed{last, strings.HasPrefix(f.Key, last.Key+"/")}, nil) {
					return
				}
			}
			waiting = append(waiting, f)
		}
		for _, f := range waiting {
			if !yield(Listed{File: f}, nil) {
				return
			}
		}
	}
}
