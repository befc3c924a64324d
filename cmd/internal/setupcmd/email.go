package setupcmd

import (
	"os"
	"strings"

	"github.com/ringfence/ringfence/cmd/internal/nodecmd"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/workers/mail"
)

// The node reads the relay's password from a copy that setup makes. The service sees neither the
// environment of setup nor the files of root, so it would not start otherwise.

const emailPasswordFlag = "email-password-file"

func (s *settings) hasEmailUser() bool {
	relay, err := mail.ParseEndpoint(s.findFlag("email-relay"))
	return err == nil && relay.User != ""
}

// decideEmailPassword reads the given file, or else the variable, or else the earlier copy.
func (s *setup) decideEmailPassword() (err error) {
	var file string
	switch {
	case s.namesFlag(emailPasswordFlag):
		file = s.findFlag(emailPasswordFlag)
	case !s.hasEmailUser():
		delete(s.Flags, emailPasswordFlag)
		return nil
	case shell.Setting(shell.EmailPasswordEnv) == "" && exists(s.emailPasswordFile()):
		file = s.emailPasswordFile()
	}
	if s.emailPassword, err = nodecmd.ReadEmailPassword(file); err != nil {
		return err
	}

	s.NodeArgs = withoutFlag(s.NodeArgs, emailPasswordFlag)
	s.Flags[emailPasswordFlag] = s.emailPasswordFile()
	if old, _ := os.ReadFile(s.emailPasswordFile()); string(old) != s.emailPassword+"\n" {
		s.Unfinished = true // the node restarts
	}
	return nil
}

// adoptEmailPassword takes the cluster's password, unless this server was given one.
func (s *setup) adoptEmailPassword(given string) {
	if !s.hasEmailUser() {
		return
	}
	if s.emailPassword == "" {
		s.emailPassword = given
	}
	s.Flags[emailPasswordFlag] = s.emailPasswordFile()
}

func (s *setup) writeEmailPassword() error {
	if s.emailPassword == "" {
		return nil
	}
	return writeSecret(s.emailPasswordFile(), s.emailPassword+"\n")
}

// withoutFlag returns args without a flag and its value.
func withoutFlag(args []string, name string) (rest []string) {
	for i := 0; i < len(args); i++ {
		if args[i] == "--"+name {
			i++
		} else if !strings.HasPrefix(args[i], "--"+name+"=") {
			rest = append(rest, args[i])
		}
	}
	return rest
}
