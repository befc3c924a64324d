// Package backuptest writes the backup of a cluster that has no nodes. So a test decides each
// write, and where each restore point falls. It is for Ringfence's own tests. Not for applications.
package backuptest
