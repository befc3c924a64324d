// Package console has the pages that operators see in a browser. They ask /v1/admin/ for all that
// they show, and load nothing from other hosts.
//
// Not for applications.
package console
