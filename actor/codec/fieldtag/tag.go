package fieldtag

import (
	"reflect"
	"slices"
	"strings"
)

// Tag is a parsed tag of the form "name,option,option".
type Tag struct {
	Name    string // empty if the tag gives none
	Ignored bool   // the tag is exactly "-", so encoding/json leaves the field out
	Options []string
}

// Read returns the first of the field's tags with these keys that is not empty.
func Read(f reflect.StructField, keys ...string) Tag {
	for _, key := range keys {
		if s := f.Tag.Get(key); s != "" {
			name, options, found := strings.Cut(s, ",")
			if !found {
				return Tag{Name: name, Ignored: name == "-"}
			}
			return Tag{Name: name, Options: strings.Split(options, ",")}
		}
	}
	return Tag{}
}

// Has reports whether the tag has the option.
func (t Tag) Has(option string) bool { return slices.Contains(t.Options, option) }
