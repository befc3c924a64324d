package nodetest

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store/backup"
)

func TestKeysChangeInRollingRestarts(t *testing.T) {
	slowtest.Only(t)
	synctest.Test(t, func(t *testing.T) {
		must := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		var secrets []string
		newKeyFile := func() string {
			key, err := backup.GenerateKey()
			path := filepath.Join(t.TempDir(), "key")
			must(errors.Join(err, os.WriteFile(path, []byte(key), 0o600)))
			secrets = append(secrets, key[len(key)-32:])
			return path
		}
		old, next := newKeyFile(), newKeyFile()
		keys, err := backup.ReadKeys(old, next)
		must(err)
		c := startBackedUp(t, 3)
		restart := func(i int, files ...string) {
			c.prepare = func(m *member) []actor.Class {
				m.cfg.BackupKeyFiles = files
				return nil
			}
			c.Stop(i)
			c.Restart(i)
			c.Settle()
		}
		open := func() (*backup.Backup, backup.Summary) {
			b, err := backup.Choose(t.Context(), backup.WithKeys(c.mount, keys), "")
			must(err)
			sum, err := b.Summary(t.Context())
			must(err)
			return b, sum
		}
		chain, want := c.writeRelays(), ""
		var names []string
		for step, files := range [][]string{{old}, {next, old}} {
			for i := range 3 {
				restart(i, files...)
				if i == 2 {
					want = keys.IDs()[step]
				}
				names = append(names, c.mustTake(c.dialOps().Moment))
				c.wantCause("backup-key", i < 2)
				st, err := c.dialOps().Status(t.Context())
				must(err)
				if _, sum := open(); sum.Keys[0].ID != want || st.Backup.Key != want {
					t.Fatalf("step %d, node %d: %v, %+v; want %q", step, i, sum.Keys, st.Backup,
						want)
				}
			}
		}

		for i := range 3 {
			restart(i)
		}
		_, before := open()
		if _, err := c.dialOps().Moment(t.Context()); err == nil ||
			!strings.Contains(err.Error(), "--backup-key-file") {
			t.Errorf("a restore point without the key: %v", err)
		}
		time.Sleep(time.Minute)
		c.wantCause("backup-key", true)
		if _, after := open(); !slices.Equal(before.Keys, after.Keys) {
			t.Errorf("nodes without the key have changed %v to %v", before.Keys, after.Keys)
		}

		for i := range 3 {
			restart(i, next, old)
		}
		c.wantCause("backup-key", false)
		for _, name := range append(names, c.mustTake(c.dialOps().Moment)) {
			b, _ := open()
			chain.check(t, b, name)
			_, err := c.Client().Rewind(t.Context(), "Ballast", "b", name, nil)
			must(err)
		}
		for i := range 3 {
			for _, secret := range secrets {
				if strings.Contains(c.LogOf(i), secret) {
					t.Errorf("node %d has logged a key", i)
				}
			}
		}
	})
}
