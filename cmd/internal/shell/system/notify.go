package system

import (
	"net"
	"os"
)

func notifySocket() string { return os.Getenv("NOTIFY_SOCKET") }

// IsService reports whether systemd runs the process as a service of Type=notify.
func IsService() bool { return notifySocket() != "" }

// NotifyReady tells systemd that a service of Type=notify has started. Elsewhere it does nothing.
func NotifyReady() error {
	socket := notifySocket()
	if socket == "" {
		return nil
	}
	c, err := net.Dial("unixgram", socket)
	if err != nil {
		return err
	}
	defer c.Close()
	_, err = c.Write([]byte("READY=1"))
	return err
}
