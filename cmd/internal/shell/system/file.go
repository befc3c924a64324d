package system

import "io/fs"

// IsFile reports whether a mode is that of a file on a disk. Use it in place of IsRegular: on
// Windows, Go calls a file irregular if a filter such as OneDrive supplies its content.
func IsFile(mode fs.FileMode) bool { return (mode &^ fs.ModeIrregular).IsRegular() }
