package storecmd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"os"
	"unicode/utf8"

	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/cmd/internal/shell/system"
)

// namedFile is an item of the list that `wrangler r2 bulk put` reads.
type namedFile struct{ Key, File string }

const (
	namedExample = `{"key": "a", "file": "a.png"}`
	maxNamedItem = 1 << 20 // bytes of text
)

// readR2List yields one item at a time. An error ends the loop.
func readR2List(path string) iter.Seq2[namedFile, error] {
	return func(yield func(namedFile, error) bool) {
		f, err := openText(path)
		if err == nil {
			defer f.Close()
			if err = decodeR2List(f, yield); err != nil {
				err = fmt.Errorf("%s: %w", cli.Shown(path), err)
			}
		}
		if err != nil {
			yield(namedFile{}, err)
		}
	}
}

func decodeR2List(text io.Reader, yield func(namedFile, error) bool) error {
	limited := &io.LimitedReader{R: text, N: maxNamedItem}
	decoder := json.NewDecoder(limited)
	if token, _ := decoder.Token(); token != json.Delim('[') {
		return errors.New("want a JSON array, such as [" + namedExample + "]")
	}
	for number := 1; decoder.More(); number++ {
		var item json.RawMessage
		var f namedFile
		switch err := decoder.Decode(&item); {
		case err != nil:
			return fmt.Errorf("item %d: %w", number, err)
		case !utf8.Valid(item):
			return fmt.Errorf("item %d: the text is not UTF-8; save the file as UTF-8", number)
		case json.Unmarshal(item, &f) != nil || f.Key == "" || f.File == "":
			return fmt.Errorf("item %d: want an object, such as %s", number, namedExample)
		case !yield(f, nil):
			return nil
		}
		limited.N = maxNamedItem
	}
	if _, err := decoder.Token(); err != nil {
		return errors.New("the array does not end; the file may be truncated")
	}
	if _, err := decoder.Token(); !errors.Is(err, io.EOF) {
		return errors.New("text follows the array; put all items into one array")
	}
	return nil
}

// checkR2List returns an error unless each item names a file.
func checkR2List(ctx context.Context, path string) error {
	for item, err := range readR2List(path) {
		if err == nil {
			err = checkIsFile(item.File)
		}
		if err := errors.Join(err, context.Cause(ctx)); err != nil {
			return err
		}
	}
	return nil
}

func checkIsFile(path string) error {
	info, err := os.Stat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("%s does not exist; paths start at the working directory",
			cli.Shown(path))
	case err == nil && !system.IsFile(info.Mode()):
		return fmt.Errorf("%s is not a regular file; remove it from the list", cli.Shown(path))
	}
	return err
}

func (u r2Upload) listNamedJobs(path string) iter.Seq2[copyJob, error] {
	return func(yield func(copyJob, error) bool) {
		for item, err := range readR2List(path) {
			job := copyJob{item.File, func(ctx context.Context) error {
				file, err := os.Open(item.File)
				if err != nil {
					return err
				}
				defer file.Close()
				info, err := file.Stat()
				if err != nil {
					return err
				}
				return u.copyFile(ctx, item.Key, nil, file, info)
			}}
			if !yield(job, err) {
				return
			}
		}
	}
}
