package engine

import (
	"sync"

	"modernc.org/libc"
)

// useUTC makes UTC the local time of Date, as it is in workerd. Otherwise an object would compute other
// days after a move to a machine in another zone.
//
// The engine asks package libc, which has a copy of the environment. Go's environment and time.Local
// stay as they are; other libraries that use libc get UTC too.
var useUTC = sync.OnceFunc(func() {
	tls := libc.NewTLS()
	defer tls.Close()
	libc.Environ() // makes the copy
	if setting, err := libc.CString("TZ=UTC0"); err == nil {
		libc.Xputenv(tls, setting) // it keeps setting
	}
})
