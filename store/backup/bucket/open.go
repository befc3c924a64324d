package bucket

import (
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

const forms = "give a directory, or s3://BUCKET/PREFIX?endpoint=HOST&region=REGION"

var schemeOf = regexp.MustCompile(`^([A-Za-z][A-Za-z0-9+.-]*):(/?)`)

// Open returns the bucket that a URL names: a directory, as a path or as file:///PATH, or
// s3://BUCKET/PREFIX. It sends no request. Its errors never quote the URL, which
// may hold a secret by mistake.
func Open(url string) (Bucket, error) {
	b, err := open(strings.TrimSpace(url))
	if err != nil {
		return nil, fmt.Errorf("cannot use the backup's URL: %w", err)
	}
	return b, nil
}

func open(text string) (Bucket, error) {
	var scheme string
	m := schemeOf.FindStringSubmatch(text)
	if m != nil {
		scheme = strings.ToLower(m[1])
	}
	switch {
	case text == "":
		return nil, errors.New("it is empty; " + forms)
	case text[0] == '"' || text[0] == '\'':
		return nil, errors.New("it begins with a quotation mark; leave the marks out")
	case filepath.IsAbs(text): // C:/backup has no scheme
		return openPath(text)
	case scheme == "s3":
		return openS3(text)
	case scheme == "file":
		return openFileURL(text)
	case scheme == "http" || scheme == "https":
		return nil, fmt.Errorf("%s names a server, not a bucket; write "+
			"s3://BUCKET/PREFIX?endpoint=%[1]s://HOST", scheme)
	case m != nil && m[2] != "":
		return nil, fmt.Errorf("%s: is not supported; %s", scheme, forms)
	case looksRemote(filepath.ToSlash(text)):
		return openDoubtfulPath(text)
	}
	return openPath(text)
}

func openFileURL(text string) (Bucket, error) {
	u, err := url.Parse(text)
	if err != nil || u.User != nil || u.Host != "" && u.Host != "localhost" || u.Path == "" ||
		u.RawQuery != "" || u.Fragment != "" {
		return nil, errors.New("a file URL has three slashes and a path, as in " +
			"file:///mnt/backup; or give the path alone")
	}
	if path := u.Path[1:]; filepath.VolumeName(path) != "" { // file:///C:/backup
		return openPath(path)
	}
	return openPath(u.Path)
}

func openPath(path string) (Bucket, error) {
	// No shell expands the tilde of --backup=~/backup, or of a variable in a file.
	if path == "~" || strings.HasPrefix(filepath.ToSlash(path), "~/") {
		home, err := os.UserHomeDir()
		if err != nil {
			return nil, fmt.Errorf("%w; write the path without ~", err)
		}
		path = home + path[1:]
	}
	root, err := filepath.Abs(path)
	if err != nil {
		return nil, fmt.Errorf("%w; give an absolute path", err)
	}
	return newDirectory(root), nil
}
