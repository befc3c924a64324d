// Package plain writes stored values as the JSON that a report expects. Unlike the JSON of an
// export, it cannot be read back. cmd/docs/formats.md has the form of each kind of value, and
// actor/workers/js/README.md has the stored forms.
//
// Not for applications.
package plain
