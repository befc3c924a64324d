package r2folder

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/ringfence/ringfence/actor/workers/stores/r2"
	"github.com/ringfence/ringfence/transport/web/mediatype"
)

// Metadata describes a file with the names of R2Object. It is a data format: add fields only.
type Metadata struct {
	Key          string            `json:"key"`
	Size         int64             `json:"size"`
	ETag         string            `json:"etag"`
	Uploaded     time.Time         `json:"uploaded"`
	HTTP         map[string]string `json:"httpMetadata"`
	Expires      *int64            `json:"cacheExpiry,omitempty"` // Unix milliseconds
	Custom       pairs             `json:"customMetadata"`
	StorageClass string            `json:"storageClass"`
	Checksums    map[string]string `json:"checksums,omitempty"`
	// MD5 is the sum of the saved content, which the ETag of a multipart upload is not.
	MD5 string `json:"md5,omitempty"`
}

const standardClass = "Standard"

// Describe returns the metadata of a file.
func Describe(f r2.File) Metadata {
	m := Metadata{Key: f.Key, Size: f.Size, ETag: f.ETag, HTTP: map[string]string{},
		Uploaded: time.UnixMilli(f.Uploaded).UTC(), Expires: f.Expires, Custom: f.Custom,
		Checksums: f.Checksums, StorageClass: cmp.Or(f.StorageClass, standardClass)}
	maps.Copy(m.HTTP, f.HTTP)
	return m
}

// MakeFile returns the file to upload.
func (m Metadata) MakeFile() r2.File {
	f := r2.File{Key: m.Key, ETag: m.ETag, HTTP: m.HTTP, Expires: m.Expires, Custom: m.Custom,
		Checksums: m.Checksums}
	if m.StorageClass != standardClass {
		f.StorageClass = m.StorageClass
	}
	return f
}

// HasContent reports whether the file of a bucket that m describes has the MD5 sum. saved is the
// metadata of the local file, or nil.
func (m Metadata) HasContent(sum string, saved *Metadata) bool {
	return m.ETag == sum || saved != nil && saved.ETag == m.ETag && saved.MD5 == sum
}

// HasSameLabels compares what an upload sets beside the content.
func (m Metadata) HasSameLabels(other Metadata) bool {
	return maps.Equal(m.HTTP, other.HTTP) && slices.Equal(m.Custom, other.Custom) &&
		m.StorageClass == other.StorageClass && (m.Expires == other.Expires ||
		m.Expires != nil && other.Expires != nil && *m.Expires == *other.Expires)
}

// pairs is a JSON object that keeps its order, which Workers can see.
type pairs [][2]string

// MarshalJSON implements json.Marshaler.
func (p pairs) MarshalJSON() ([]byte, error) {
	fields := make([]string, len(p))
	for i, pair := range p {
		field, _ := json.Marshal(map[string]string{pair[0]: pair[1]}) // strings never fail
		fields[i] = string(field[1 : len(field)-1])
	}
	return []byte("{" + strings.Join(fields, ",") + "}"), nil
}

// UnmarshalJSON implements json.Unmarshaler.
func (p *pairs) UnmarshalJSON(text []byte) error {
	var values map[string]string
	if json.Unmarshal(text, &values) != nil {
		return errors.New("customMetadata must be an object of strings")
	}
	decoder := json.NewDecoder(bytes.NewReader(text))
	for _, _ = decoder.Token(); decoder.More(); _, _ = decoder.Token() { // the text is valid
		token, _ := decoder.Token()
		name, _ := token.(string)
		*p = append(*p, [2]string{name, values[name]})
	}
	return nil
}

// GuessType returns a content type for a key's extension. It never looks at the content: a
// visitor's upload could then become a page that runs scripts.
func GuessType(key string) string {
	return cmp.Or(mediatype.ByName(key), "application/octet-stream")
}
