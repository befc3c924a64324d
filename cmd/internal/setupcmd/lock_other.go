//go:build !unix

package setupcmd

import "errors"

func lockDir(string) (func() error, error) { return nil, errors.ErrUnsupported }
