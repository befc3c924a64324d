package r2

import (
	"context"
	"slices"

	"golang.org/x/text/unicode/norm"

	"github.com/ringfence/ringfence/actor"
)

// R2 takes the Unicode forms of a key for one file, and macOS spells accents differently from other
// systems. A file is stored under the key as it was last spelled, because buckets from earlier
// versions may have several forms, each with its own content.

// spellingPrefix and a composed key name the record that has the key's spelling, if that is neither
// composed nor decomposed. Such a spelling cannot be derived from the others.
const spellingPrefix = "spelling/"

// FindFile returns the file that a key names, or nil. get reads a record of the bucket's storage.
func FindFile(key string, get func(record string, into any) (bool, error)) (*File, error) {
	f := new(File)
	if found, err := get(filePrefix+key, f); err != nil {
		return nil, err
	} else if found {
		return f, nil
	}

	composed, decomposed := norm.NFC.String(key), norm.NFD.String(key)
	if composed == key && decomposed == key {
		return nil, nil
	}
	var mixed string
	if _, err := get(spellingPrefix+composed, &mixed); err != nil {
		return nil, err
	}
	for _, other := range []string{composed, decomposed, mixed} {
		if other == key || other == "" || len(other) > maxKey {
			continue
		}
		if found, err := get(filePrefix+other, f); err != nil {
			return nil, err
		} else if found {
			return f, nil
		}
	}
	return nil, nil
}

func (b *bucket) findFile(ctx context.Context, key string) (*File, error) {
	return FindFile(key, func(record string, into any) (bool, error) {
		return b.storage.Get(ctx, record, into)
	})
}

// spellingRecord returns the name of the record that a key needs, or "".
func spellingRecord(key string) string {
	forms := []string{norm.NFC.String(key), norm.NFD.String(key)}
	if record := spellingPrefix + forms[0]; !slices.Contains(forms, key) &&
		len(record) <= actor.MaxStorageKey {
		return record
	}
	return ""
}
