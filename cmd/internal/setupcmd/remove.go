package setupcmd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/ringfence/ringfence/cmd/internal/shell"
)

// remove uninstalls the service. The data stays unless --delete-data is given, and with it all that
// a later setup needs to run it again.
func (s *setup) remove(ctx context.Context) (err error) {
	if s.old, err = readSettings(s.settingsFile()); err != nil {
		return err
	} else if s.old == nil {
		s.say("This server is not set up, so nothing changes.")
		return nil
	}
	if s.settings = *s.old; s.host != "" && s.host != s.name() {
		return fmt.Errorf("this server is set up as %s; check where you are", s.name())
	}
	if err := s.checkRemoval(ctx); err != nil {
		return err
	}

	stopping, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel()
	if err := s.machine.uninstall(stopping, s.unit); err != nil {
		return err
	}
	if err := removeFiles(s.serverFile()); err != nil {
		return err
	}
	s.say("The service is removed.")

	if !s.deletesData {
		s.say("The data stays in %s, and the keys in %s.\nTo run it again, repeat `%[3]s setup %s`. "+
			"To delete it, run `%[3]s setup --remove --delete-data`.", s.data, s.config, s.app.Name,
			s.name())
		return nil
	}
	return s.deleteData()
}

// checkRemoval refuses to take a node from a cluster that counts on it, and to delete an edit.
func (s *setup) checkRemoval(ctx context.Context) error {
	status, err := s.readStatus(ctx)
	if err == nil && s.dir != "" {
		return errors.New("its node is running; stop it first")
	}
	if s.forces {
		return nil
	}

	if err == nil && len(status.Nodes) > 1 {
		return fmt.Errorf("the cluster of %s counts on this one; first run `%s leave NODE` with "+
			"its ID from `status`, or add --force", shell.Plural(len(status.Nodes), "server"),
			s.app.Name)
	}
	if b, err := os.ReadFile(s.unit); err == nil && !isUnedited(string(b)) {
		return fmt.Errorf("%s has been edited; save what you need, and add --force", s.unit)
	}
	return nil
}

// deleteData deletes setup.json last, so that an interrupted run can be repeated. It never deletes
// the key of a backup: that may be the only copy, and the backup is all that is left.
func (s *setup) deleteData() error {
	if err := errors.Join(os.RemoveAll(s.data), os.RemoveAll(s.tlsDir())); err != nil {
		return err
	}
	keepsKey := (s.backup() != "" || s.HadBackup) && exists(s.keyFile())
	files := []string{s.tokenFile(), s.envFile(), s.addressFile(), s.aiKeyFile()}
	if !keepsKey {
		files = append(files, s.keyFile())
	}
	if err := removeFiles(files...); err != nil {
		return err
	}
	if err := removeFiles(s.settingsFile()); err != nil {
		return err
	}

	s.say("The data is deleted.")
	if keepsKey {
		s.say("The backup stays, and so does its key, in %s.", s.keyFile())
	}
	if s.dir == "" {
		_, _ = os.Remove(s.config), os.Remove(filepath.Dir(s.data)) // unless they have more
		s.say("The program %s and the user ringfence stay.", s.Program)
	}
	return nil
}

func removeFiles(paths ...string) (err error) {
	for _, path := range paths {
		if failed := os.Remove(path); !errors.Is(failed, fs.ErrNotExist) {
			err = errors.Join(err, failed)
		}
	}
	return err
}
