package stored

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/store/shard"
)

// The functions in this file take the keys that begin with shard.NestedPrefix for those of nested
// activations, so they are not for Go classes. Names are as stored: see shard.EscapeNested.

// NestedID returns the ID with which this package reads the activation at a path below id.
func NestedID(id actor.ID, path []string) actor.ID {
	if len(path) > 0 {
		id.Key += "\x00" + strings.TrimSuffix(JoinPath(path), "\x00")
	}
	return id
}

// JoinPath returns the prefix that a path gives to the names of stored keys and records.
func JoinPath(path []string) string {
	var b strings.Builder
	for _, name := range path {
		b.WriteString(shard.NestedPrefix + name + "\x00")
	}
	return b.String()
}

// CutPath splits the name of a stored key or record into its activation's path and the rest.
func CutPath(name string) (path []string, rest string) {
	n := shard.NestingLen(name)
	for level := range strings.SplitSeq(name[:n], "\x00") {
		if level != "" {
			path = append(path, level[len(shard.NestedPrefix):])
		}
	}
	return path, name[n:]
}

// OwnItems is [Items] without the entries of nested activations, which it does not read.
func OwnItems(r shard.Reader, id actor.ID, prefix, from string,
	fn func(key string, value []byte) bool) error {
	for {
		var after string
		err := Items(r, id, prefix, from, func(key string, value []byte) bool {
			if shard.NestingLen(key) == 0 {
				return fn(key, value)
			}
			after = key[:strings.IndexByte(key, 0)] + "\x01"
			return false
		})
		if err != nil || after == "" || !strings.HasPrefix(after, prefix) {
			return err
		}
		from = after
	}
}

// NestedPages calls fn for the pages of all activations below id, until fn returns false. A name is
// that of the record: the path, shard.MetaPages and the page's own name. It starts at from.
func NestedPages(r shard.Reader, id actor.ID, from string,
	fn func(name string, value []byte) bool) error {
	prefix := shard.RecordPrefix(id.Class, id.Key)
	_, in := shard.NestedRanges(id.Class, id.Key)
	start := slices.Concat(prefix, []byte(max(from, shard.NestedPrefix)))

	var unknown error
	err := r.Scan(start, in.End, false, func(k, v []byte) bool {
		if _, isPage := shard.PageName(k); isPage {
			return fn(string(k[len(prefix):]), v)
		}
		unknown = checkNestedRecord(k)
		return unknown == nil
	})
	if err != nil {
		return err
	}
	return unknown
}

// checkNestedRecord refuses a record that an export would have to include, but has no form for.
func checkNestedRecord(key []byte) error {
	if shard.IsRecord(key, 0) && !shard.IsRecord(key, shard.Exported) {
		return nil
	}
	return fmt.Errorf("cannot read %.200s: %w", shard.DescribeKey(key), ErrRecord)
}

// HasNestedPages reports whether any activation below id has a page.
func HasNestedPages(r shard.Reader, id actor.ID) (has bool, err error) {
	err = NestedPages(r, id, "", func(string, []byte) bool {
		has = true
		return false
	})
	return has, err
}

// HasData reports whether an activation or any below it has a key or a record.
func HasData(r shard.Reader, id actor.ID) (has bool, err error) {
	storage, records := shard.TreeRanges(id.Class, id.Key)
	for _, in := range []shard.ObjectRange{storage, records} {
		if err == nil && !has {
			err = scanKeys(r, in.Start, in.End, func([]byte) bool {
				has = true
				return false
			})
		}
	}
	return has, err
}

// EachNested calls fn with the path of each activation below id for which [HasData] is true, until
// fn returns false. Parents precede their children. It starts after the path after, which need not
// exist. No list of names is stored, so it seeks from each name to the next.
func EachNested(r shard.Reader, id actor.ID, after []string, fn func(path []string) bool) error {
	_, err := walkNested(r, id, nil, after, fn)
	return err
}

func walkNested(r shard.Reader, root actor.ID, path, after []string,
	fn func([]string) bool) (more bool, err error) {
	from := ""
	if len(after) > 0 {
		more, err = walkNested(r, root, slices.Concat(path, after[:1]), after[1:], fn)
		if !more {
			return false, err
		}
		from = after[0] + "\x01"
	}

	for {
		name, found, err := nextChild(r, NestedID(root, path), from)
		if !found || err != nil {
			return err == nil, err
		}
		child := slices.Concat(path, []string{name})
		if !fn(child) {
			return false, nil
		}
		if more, err := walkNested(r, root, child, nil, fn); !more {
			return false, err
		}
		from = name + "\x01"
	}
}

// nextChild returns the first name of a child that is not before from.
func nextChild(r shard.Reader, id actor.ID, from string) (next string, found bool, _ error) {
	storage, records := shard.NestedRanges(id.Class, id.Key)
	for _, in := range []shard.ObjectRange{storage, records} {
		err := scanKeys(r, slices.Concat(in.Start, []byte(from)), in.End, func(k []byte) bool {
			name, _, isNested := bytes.Cut(k[len(in.Start):], []byte{0})
			if isNested && (!found || string(name) < next) {
				next, found = string(name), true
			}
			return !isNested
		})
		if err != nil {
			return "", false, err
		}
	}
	return next, found, nil
}
