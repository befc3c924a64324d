// Package flow runs functions that survive crashes. [Define] makes a class of such a function, and
// each object of the class is one run.
//
// Whenever a run wakes, its function runs from the top: that is a pass. Steps that are finished
// return their stored result or error, and the first other one is worked on. So outside of steps,
// the function may depend only on its argument and on those results, and starts no goroutines.
//
// Names identify steps. In a loop, add the index. A step that must wait returns [ErrSuspended], and
// so does every later one of the pass.
//
// A run is stuck if its code no longer fits what it has stored, uses a name twice, panics, or
// cannot undo. Then nothing runs, [Status] says why, and the run looks again every 5 minutes. You
// may change what a step does, and add steps that no run has passed. [Flow.Renamed] renames a
// step. For anything else, raise the version and branch on [Flow.Version].
//
// A run has at most 1,000 steps, and as many for its undoing. It expires 30 days after its end;
// then its key is free again. The manual is actor/docs/flows.md.
package flow
