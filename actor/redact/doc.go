// Package redact keeps the secrets of Workers out of what a process says about events: its log,
// the records of tail, spans, and its responses to operators. It imports only the standard library.
//
// It filters whole records where they are written, so a field that is added later is covered too.
// Code that cuts a text must redact it first, because a short rest of a secret is not recognized.
//
// A record has an owner, which is the Worker or the class that it is about. A short secret is
// hidden only if bindings connect that owner to its Worker. It may be a common word, and hiding
// that in a known text would reveal it, and garble the logs of everybody else.
//
// Not for applications.
package redact
