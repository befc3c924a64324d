package system

import (
	"os"

	"github.com/coreos/go-systemd/v22/daemon"
)

// IsService reports whether systemd runs the process as a service of Type=notify.
func IsService() bool { return os.Getenv("NOTIFY_SOCKET") != "" }

// NotifyReady tells systemd that a service of Type=notify has started. Elsewhere it does nothing.
func NotifyReady() error {
	_, err := daemon.SdNotify(false, daemon.SdNotifyReady)
	return err
}
