// Package console has the pages that operators see in a browser. They ask /v1/admin/ for all that
// they show, and load nothing from other hosts.
//
// A page keeps what the user has chosen through state.js, and refreshes itself through patch.js.
//
// Not for applications.
package console
