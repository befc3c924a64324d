// Package plan decides how the table of deployments changes. It is pure.
//
// Not for applications.
package plan
