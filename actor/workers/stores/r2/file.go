package r2

import (
	"slices"
	"strconv"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/ringfence/ringfence/actor"
)

// MaxFile is the largest file, in bytes.
const MaxFile = 1 << 30

// runtime/r2-body.js has copies of MaxFile and of the first three.
const (
	maxInline   = 64 << 10 // the largest body that stays in the bucket
	pieceSize   = 1 << 20
	maxBlob     = 32 << 20 // spreads a file over shards, and fits a copy of `dev --from`
	maxKey      = 1024
	maxMetadata = 8 << 10
	maxDelete   = 1000
)

// The errors have R2's codes as their names, and its texts, which programs match.
var (
	errInternal  = fail(10001, "We encountered an internal error. Please try again.")
	errNoNote    = fail(10001, "The upload has taken more than a day. Please try again.")
	errSmallPart = fail(10011,
		"Your proposed upload is smaller than the minimum allowed object size.")
	errMetadata   = fail(10012, "Your metadata headers exceed the maximum allowed metadata size.")
	errKey        = fail(10020, "The specified object name is not valid.")
	errListLimit  = fail(10022, "MaxKeys params must be positive integer <= 1000.")
	errCursor     = fail(10023, "The continuation token is not valid.")
	errNoUpload   = fail(10024, "The specified multipart upload does not exist.")
	errNoPart     = fail(10025, "One or more of the specified parts could not be found.")
	errDeleteSize = fail(10029, "At most 1000 keys can be deleted at once.")
	errPartSizes  = fail(10048, "There was a problem with the multipart upload.")

	// ErrTooLarge refuses a file of more than MaxFile.
	ErrTooLarge = fail(100100,
		"Your proposed upload exceeds the maximum allowed object size. The limit is 1 GiB.")
)

func fail(code int, text string) error { return actor.Fail(strconv.Itoa(code), "%s", text) }

// File is the stored description of a file.
type File struct {
	Key          string            `json:"key"`
	Version      string            `json:"version"`
	Size         int64             `json:"size"`
	ETag         string            `json:"etag"`
	Uploaded     int64             `json:"uploaded"`               // Unix milliseconds
	HTTP         map[string]string `json:"http,omitempty"`         // by the names in httpMetadata
	Expires      *int64            `json:"expires,omitempty"`      // cacheExpiry, in Unix milliseconds
	Custom       [][2]string       `json:"custom,omitempty"`       // names and values, in order
	Checksums    map[string]string `json:"checksums,omitempty"`    // hexadecimal
	StorageClass string            `json:"storageClass,omitempty"` // only a label
	Blobs        []extent          `json:"blobs,omitempty"`        // none if the bucket has the body
}

// extent names a blob of the same bucket.
type extent struct {
	ID   string `json:"id"`
	Size int64  `json:"size"`
}

func sumSizes(blobs []extent) (size int64) {
	for _, e := range blobs {
		size += e.Size
	}
	return size
}

func checkKey(key string) error {
	if len(key) > maxKey || !utf8.ValidString(key) {
		return errKey
	}
	return nil
}

func (f *File) checkLimits() error {
	var http, custom int
	for _, value := range f.HTTP {
		http += len(value)
	}
	for _, pair := range f.Custom {
		custom += measureText(pair[0]) + measureText(pair[1])
	}
	switch {
	case max(http, custom) > maxMetadata:
		return errMetadata
	case f.Size > MaxFile:
		return ErrTooLarge
	}
	return checkKey(f.Key)
}

// measureText returns the size that R2 counts: in Latin-1 if possible, or else in UTF-16.
func measureText(text string) int {
	runes := []rune(text)
	if len(runes) == 0 || slices.Max(runes) <= 0xff {
		return len(runes)
	}
	return 2 * len(utf16.Encode(runes))
}

// condition is the option onlyIf. ETags are written as in HTTP: "a", W/"a" or *.
type condition struct {
	Match     []string `json:"match"`
	NoneMatch []string `json:"noneMatch"`
	Before    *int64   `json:"before"` // Unix milliseconds
	After     *int64   `json:"after"`
	Seconds   bool     `json:"seconds"` // compare whole seconds
}

// allowsFile takes nil for an absent file. As in HTTP, an ETag overrides the corresponding time.
func (c condition) allowsFile(f *File) bool {
	if f == nil {
		return len(c.Match) == 0 && c.After == nil
	}
	unit := int64(1)
	if c.Seconds {
		unit = 1000
	}
	strong := func(tag string) bool { return tag == "*" || tag == `"`+f.ETag+`"` }
	weak := func(tag string) bool { return strong(tag) || tag == `W/"`+f.ETag+`"` }
	unchanged := c.Before == nil || f.Uploaded/unit < *c.Before/unit
	if len(c.Match) > 0 {
		unchanged = slices.ContainsFunc(c.Match, strong)
	}
	changed := c.After == nil || f.Uploaded/unit > *c.After/unit
	if len(c.NoneMatch) > 0 {
		changed = !slices.ContainsFunc(c.NoneMatch, weak)
	}
	return unchanged && changed
}
