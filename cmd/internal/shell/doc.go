// Package shell has what all commands share: one run of the command line ([App]), usage errors and
// exit codes, the flags that name a cluster, progress and prompts. The commands themselves are in
// the packages beside it whose names end in cmd, and package cmd builds the tree.
package shell
