//go:build unix

package setupcmd

import (
	"errors"
	"fmt"
	"os"
	"syscall"
)

// lockDir fails if another process has the lock. It goes on where directories have no locks.
func lockDir(dir string) (unlock func() error, _ error) {
	f, err := os.Open(dir)
	if err != nil {
		return nil, err
	}

	err = syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
	if errors.Is(err, syscall.EWOULDBLOCK) {
		return nil, errors.Join(fmt.Errorf("another node uses %s; give each its own", dir), f.Close())
	}
	return f.Close, nil
}
