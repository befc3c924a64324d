//go:build !linux

package setupcmd

import "errors"

func openServer() (machine, layout, error) {
	return nil, layout{}, errors.New("a service needs Linux with systemd; pass --dir to write " +
		"only the files")
}
