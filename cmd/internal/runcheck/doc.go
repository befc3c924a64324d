// Package runcheck replays a cluster's stored runs with the flows of this build, or the workflows
// of a Workers project, and reports those that the new code would break. It reads the runs by
// export, so it wakes and changes none.
//
// Check replays all runs, for `runs check`. Project.Foresee replays a sample, for `deploy`, and
// Guard does so in a node, for all other deployments. Both judge the remaining runs by comparing
// the names of steps in the old and the new code.
package runcheck
