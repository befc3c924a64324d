// Package workflow runs the Workflows of Workers. Each workflow is a class, and each of its
// instances an object with the records of a flow's run. actor/host/README.md describes the design.
//
// Not for applications.
package workflow
