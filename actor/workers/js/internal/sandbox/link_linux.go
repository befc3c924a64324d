//go:build amd64 || arm64

package sandbox

import (
	"io"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/ringfence/ringfence/actor/workers/js/internal/process"
)

// link is the child's socket. It hides short waits from Go's scheduler, which would wake two other
// threads for each, and so double the cost of a call. The socket's timeout bounds how long other
// goroutines, such as the collector's, are kept from running.
type link struct{}

func openLink() io.ReadWriter {
	tick := unix.NsecToTimeval(int64(process.Tick))
	// If these fail, so does the first write.
	_ = unix.SetsockoptTimeval(linkDescriptor, unix.SOL_SOCKET, unix.SO_RCVTIMEO, &tick)
	_ = unix.SetsockoptTimeval(linkDescriptor, unix.SOL_SOCKET, unix.SO_SNDTIMEO, &tick)
	return link{}
}

func (link) Read(b []byte) (int, error) { return move(unix.SYS_READ, unix.POLLIN, b) }

func (link) Write(b []byte) (total int, err error) {
	for total < len(b) && err == nil {
		var n int
		n, err = move(unix.SYS_WRITE, unix.POLLOUT, b[total:])
		total += n
	}
	return total, err
}

func move(call uintptr, event int16, b []byte) (int, error) {
	for {
		n, _, errno := unix.RawSyscall(call, linkDescriptor,
			uintptr(unsafe.Pointer(unsafe.SliceData(b))), uintptr(len(b)))
		switch {
		case errno == unix.EAGAIN || errno == unix.EINTR:
			// After an error, the next attempt waits instead.
			_, _ = unix.Ppoll([]unix.PollFd{{Fd: linkDescriptor, Events: event}}, nil, nil)
		case errno != 0:
			return 0, errno
		case n == 0:
			return 0, io.EOF
		default:
			return int(n), nil
		}
	}
}
