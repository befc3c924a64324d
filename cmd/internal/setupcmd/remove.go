package setupcmd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/node/control"
	"github.com/ringfence/ringfence/store"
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
	s.settings = *s.old
	if s.host != "" && s.host != s.name() {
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

	others := len(status.Nodes) - 1
	if err != nil {
		if others, err = s.countOthers(); err != nil {
			return fmt.Errorf("cannot tell whether a cluster counts on this server: %w; check that "+
				"with `status` on another one, and add --force", err)
		}
	}
	if others > 0 {
		return fmt.Errorf("the cluster of %s counts on this one; first run `%s leave NODE` with "+
			"its ID from `status`, while it runs; or `remove` it there, and add --force",
			shell.Plural(others+1, "server"), s.app.Name)
	}

	if b, err := os.ReadFile(s.unit); err == nil && !isUnedited(string(b)) {
		return fmt.Errorf("%s has been edited; save what you need, and add --force", s.unit)
	}
	return nil
}

// countOthers asks the directory of a node that does not run.
func (s *setup) countOthers() (int, error) {
	if state, err := store.InspectTarget(s.data, store.Options{}); state != store.TargetUsed {
		return 0, err
	}

	e, err := store.OpenReadOnly(s.data, store.Options{Logger: s.log})
	if err != nil {
		return 0, err
	}
	defer e.Close()
	return control.CountOthers(e)
}

// deleteData deletes setup.json last, so that an interrupted run can be repeated. It never deletes
// the backup's key: that may be the only copy, and the settings do not know of earlier backups.
func (s *setup) deleteData() error {
	if err := errors.Join(os.RemoveAll(s.data), os.RemoveAll(s.tlsDir())); err != nil {
		return err
	}
	if err := removeFiles(s.tokenFile(), s.envFile(), s.addressFile(), s.aiKeyFile(),
		s.emailPasswordFile()); err != nil {
		return err
	}
	if err := removeFiles(s.settingsFile()); err != nil {
		return err
	}

	s.say("The data is deleted.")
	s.say("Any backup stays, and so does its key. If none needs that, delete %s.", s.keyFile())
	if s.dir == "" {
		_ = os.Remove(filepath.Dir(s.data)) // unless it has more, or is a disk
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
