package engine

import (
	"sync"
	"unsafe"

	"modernc.org/libc"
	lib "modernc.org/libquickjs"
)

// useUTC makes UTC the local time of Date, as it is in workerd. Otherwise an object would compute
// other days after a move to a machine in another zone.
//
// The engine asks package libc, which has a copy of the environment. The setting goes in front of
// that copy, so other libraries that use libc get UTC too. libc's setenv would also change the
// environment of the process, and with it time.Local and all child processes.
var useUTC = sync.OnceFunc(func() {
	const word = unsafe.Sizeof(uintptr(0))
	old, size := libc.Environ(), word // of the list, with the 0 at its end
	for *at[uintptr](old + size - word) != 0 {
		size += word
	}
	tls := libc.NewTLS()
	defer tls.Close()
	list := libc.Xmalloc(tls, lib.Tsize_t(word+size))
	setting, err := libc.CString("TZ=UTC0")
	if list == 0 || err != nil {
		panic(ErrMemory)
	}
	*at[uintptr](list) = setting
	copy(bytesAt(list+word, int(size)), bytesAt(old, int(size)))
	*at[uintptr](libc.EnvironP()) = list
})
