package bucket

import (
	"os"
	"syscall"
)

// openForSync opens a directory so that it can be synced. Windows syncs only what is open for
// writing, and opens a directory for that only with this flag.
func openForSync(dir string) (*os.File, error) {
	return os.OpenFile(dir, os.O_WRONLY|syscall.FILE_FLAG_BACKUP_SEMANTICS, 0)
}
