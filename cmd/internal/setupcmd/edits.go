package setupcmd

import (
	"cmp"
	"fmt"
	"os"
)

// Users edit the unit and node.env. An edit stays, unless --force is given. If a new setting would
// have to overwrite it, the run is refused.

// editable is such a file.
type editable struct {
	path    string
	mode    os.FileMode
	text    string // as this run would write it
	onDisk  string
	exists  bool
	edited  bool
	affects bool // this run changes one of its settings
	remedy  string
}

func (s *setup) listEditable() ([]editable, error) {
	old := cmp.Or(s.old, &s.settings)
	unit := editable{path: s.unit, mode: 0o644,
		remedy: "give your flags after --, and make other changes with `systemctl edit ringfence`"}
	env := editable{path: s.envFile(), mode: 0o600, text: formatEnv(s.Env),
		remedy: "set other variables with `systemctl edit ringfence`"}
	var err error
	if unit.text, err = formatUnit(&s.settings, s.layout); err != nil {
		return nil, err
	}

	for _, f := range []*editable{&unit, &env} {
		b, err := os.ReadFile(f.path)
		f.onDisk, f.exists = string(b), err == nil
	}
	oldUnit, _ := formatUnit(old, s.layout) // it has been written, so it has no error
	oldEnv := formatEnv(old.Env)
	unit.edited, unit.affects = unit.exists && !isUnedited(unit.onDisk), unit.text != oldUnit
	env.edited = env.exists && env.onDisk != oldEnv && env.onDisk != env.text
	env.affects = env.text != oldEnv

	all := []editable{env, unit}
	for i, f := range all {
		if s.forces {
			all[i].edited = false
		} else if f.edited && f.affects {
			return nil, fmt.Errorf("%s has been edited; %s; then add --force, which overwrites it",
				f.path, f.remedy)
		}
	}
	return all, nil
}

func (f editable) isOutdated() bool { return !f.edited && (!f.exists || f.onDisk != f.text) }

func (f editable) write() error {
	if !f.isOutdated() {
		return nil
	}
	return writeFile(f.path, []byte(f.text), f.mode)
}
