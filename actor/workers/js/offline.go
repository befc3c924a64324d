package js

import "github.com/ringfence/ringfence/actor/workers/js/engine"

// Offline learns when code depends on what a check does not have. Code may catch a refusal and fail
// later, so its exception does not tell. The methods may be called concurrently, and must not wait.
type Offline interface {
	// NoteRequest is called before a fetch, a socket or a run of env.AI is refused.
	NoteRequest()
	// NoteSecret is called when code reads a secret from env or process.env.
	NoteSecret(name string)
}

func (iso *isolate) noteSecret(a engine.Args) (any, error) {
	if offline := iso.rt.cfg.Offline; offline != nil {
		offline.NoteSecret(a.Text(0))
	}
	return nil, nil
}
