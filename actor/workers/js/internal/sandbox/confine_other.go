//go:build !linux || !(amd64 || arm64)

package sandbox

import (
	"fmt"
	"io"
	"os"
	"runtime"
)

func confine(string) error {
	return fmt.Errorf("%s on %s has no sandbox; use Linux on amd64 or arm64", runtime.GOOS,
		runtime.GOARCH)
}

func openLink() io.ReadWriter { return os.NewFile(linkDescriptor, "link") }
