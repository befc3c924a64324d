package shell

import (
	"os"
	"strings"

	"github.com/ringfence/ringfence/cmd/internal/shell/local"
)

// The environment variables that users set.
const (
	ServerEnv = "RINGFENCE_SERVER" // the default of --server
	TLSEnv    = local.TLSEnv       // the default of --tls
	NameEnv   = "RINGFENCE_NAME"   // the DNS name of a node with --setup
	TokenEnv  = "RINGFENCE_TOKEN"  // the operators' token, if no file is given
	LoginEnv  = "RINGFENCE_LOGIN"  // a token from `token create`, in place of `login`

	EmailPasswordEnv = "RINGFENCE_EMAIL_PASSWORD" // that of the relay, if no file is given
	StopDelayEnv     = local.StopDelayEnv         // the default of --stop-delay
	InsecureEnv      = "RINGFENCE_INSECURE"       // acts as --insecure; package node reads it
)

// Setting returns a variable without the spaces around it, such as the CR of a file from Windows.
func Setting(name string) string { return strings.TrimSpace(os.Getenv(name)) }
