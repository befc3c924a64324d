package js

import "github.com/ringfence/ringfence/actor/js/internal/v8"

// FindV8 returns the version of the Node.js that runs Workers on V8, or an error that says what to
// install. Its first call starts a process, and so does the first after the program has changed.
func (rt *Runtime) FindV8() (version string, _ error) {
	n, err := v8.Find(rt.cfg.NodeJS)
	if err != nil {
		return "", err
	}
	return n.Version, nil
}
