package engine

import (
	"slices"
	"unsafe"

	"modernc.org/libc"
	lib "modernc.org/libquickjs"
)

// Owner says for whom code runs. A continuation belongs to the owner that has called then or the
// async function, whoever settles the promise. The top level of a module has the zero Owner, and
// its continuations run in any step.
type Owner struct{ Instance, Scope int }

// Route says what happens to a continuation that becomes ready in a step of another instance.
type Route int

const (
	// Adopt runs it as a part of the step.
	Adopt Route = iota
	// Park keeps it until Resume or Abandon.
	Park
	// Orphan runs it within the step, but Orphaned reports true for it and all that it begins.
	Orphan
)

var nobody = Owner{Instance: -1}

// maxOrphans bounds the orphaned jobs of a step; the rest is dropped. A loop that retries a refused
// operation would otherwise use up the time of a step that has nothing to do with it.
const maxOrphans = 10_000

// jobContext is what follows a continuation.
type jobContext struct {
	Owner
	stores value  // of AsyncLocalStorage
	label  string // see SetLabel
}

// job is an entry that was taken from the engine's list. It holds a reference to its stores.
type job struct {
	entry uintptr
	jobContext
	wasParked bool // its mark was read before
}

// jobs is the part of a VM that runs promise jobs.
type jobs struct {
	original originals
	owner    Owner      // of the step
	label    string     // of the step
	now      jobContext // of the code that runs; it holds a reference to its stores
	mark     value      // of now; undefined until a promise needs it
	ready    []job      // from nextJob on; they are older than those in the engine's list
	nextJob  int
	parked   map[int][]job // by instance
	running  uintptr       // the entry of the job that runs, or 0
	orphans  int           // jobs that this step has run for nobody
	isHalted bool          // see Halt
}

// Halt stops the code of the step's instance on QuickJS. For the rest of the step, no code can catch
// the error of a Func, and the instance's jobs are dropped. Node.js cannot stop a script this way.
func (vm *VM) Halt() { vm.isHalted = true }

// SetOwner sets the owner of the following steps.
func (vm *VM) SetOwner(o Owner) { vm.owner = o }

// SetLabel sets the label with which the following steps begin. Unlike its Owner, a continuation
// keeps its label in whichever step it runs.
func (vm *VM) SetLabel(label string) { vm.label = label }

// Label tells a Func the label of its caller.
func (vm *VM) Label() string { return vm.now.label }

// Orphaned tells a Func that its caller does not belong to the step: see Orphan.
func (vm *VM) Orphaned() bool { return vm.now.Owner == nobody }

// Resume makes the parked continuations of o ready. A Func calls it in a step of o's instance.
func (vm *VM) Resume(o Owner) {
	if vm.child != nil {
		vm.queue(opResume, o.Instance, o.Scope)
		return
	}
	rest := slices.DeleteFunc(vm.parked[o.Instance], func(j job) bool {
		if j.Owner == o {
			vm.ready = append(vm.ready, j)
		}
		return j.Owner == o
	})
	delete(vm.parked, o.Instance)
	if len(rest) > 0 {
		vm.parked[o.Instance] = rest
	}
}

// Abandon lets the next step run the parked continuations of an instance as orphans.
func (vm *VM) Abandon(instance int) {
	if vm.child != nil {
		vm.queue(opAbandon, instance)
		return
	}
	for _, j := range vm.parked[instance] {
		j.Owner = nobody
		vm.ready = append(vm.ready, j)
	}
	delete(vm.parked, instance)
}

// resetContext gives the code that follows the step's owner and label, and no stores.
func (vm *VM) resetContext() { vm.switchContext(jobContext{vm.owner, undefined, vm.label}) }

func (vm *VM) switchContext(to jobContext) {
	if to.Owner == vm.now.Owner && to.label == vm.now.label &&
		to.stores.Ftag == vm.now.stores.Ftag &&
		to.stores.Fu.Fuint641 == vm.now.stores.Fu.Fuint641 {
		return
	}
	vm.takeJobs()
	stores, mark := vm.now.stores, vm.mark
	vm.now, vm.mark = jobContext{to.Owner, vm.dup(to.stores), to.label}, undefined
	vm.free(stores)
	vm.free(mark)
}

func (vm *VM) jobList() (list *lib.Tlist_head, address uintptr) {
	address = vm.rt + unsafe.Offsetof(lib.TJSRuntime{}.Fjob_list)
	return at[lib.Tlist_head](address), address
}

// takeJobs empties the engine's list. It runs before each change of the context, so a job without a
// mark, such as the call of a thenable, keeps the context in which it was queued.
func (vm *VM) takeJobs() {
	list, end := vm.jobList()
	for entry := list.Fnext; entry != end; entry = at[lib.Tlist_head](entry).Fnext {
		vm.ready = append(vm.ready, job{entry: entry,
			jobContext: jobContext{vm.now.Owner, vm.dup(vm.now.stores), vm.now.label}})
	}
	list.Fprev, list.Fnext = end, end
}

func (vm *VM) popJob() (j job, ok bool) {
	vm.takeJobs()
	if vm.nextJob == len(vm.ready) {
		if cap(vm.ready) > 1024 { // a burst must not keep its memory
			vm.ready, vm.nextJob = nil, 0
		}
		return j, false
	}
	j = vm.ready[vm.nextJob]
	if vm.nextJob++; 2*vm.nextJob >= len(vm.ready) {
		vm.ready, vm.nextJob = slices.Delete(vm.ready, 0, vm.nextJob), 0
	}
	return j, true
}

// runJob runs, parks or drops the next job. It returns 0 if there is none, and a negative number if
// the job has thrown.
func (vm *VM) runJob() int32 {
	j, ok := vm.popJob()
	if !ok {
		vm.resetContext()
		return 0
	}
	marked, awaits := findMarked(j.entry)
	if c, ok := vm.readMark(marked); ok && !j.wasParked {
		vm.free(j.stores)
		j.jobContext = jobContext{c.Owner, vm.dup(c.stores), c.label}
	}
	runsFor := vm.owner
	switch vm.route(j.Owner) {
	case Adopt:
		if vm.isHalted && j.Instance == vm.owner.Instance {
			at[lib.TJSJobEntry](j.entry).Fjob_func = pointer(skipJob)
		}
	case Park:
		j.wasParked = true
		vm.parked[j.Instance] = append(vm.parked[j.Instance], j)
		return 1
	case Orphan:
		runsFor = nobody
		if vm.orphans++; vm.orphans > maxOrphans {
			at[lib.TJSJobEntry](j.entry).Fjob_func = pointer(skipJob)
		}
	}
	vm.switchContext(jobContext{runsFor, j.stores, j.label})
	vm.free(j.stores)
	// A function that goes on in another scope of its instance belongs to that scope from now on,
	// as the operations do that it begins there.
	if awaits && (runsFor == nobody || j.Instance == runsFor.Instance && j.Owner != runsFor) {
		vm.setMark(marked)
	}
	vm.takeJobs() // the engine runs the first of its list, so that must have no other
	list, end := vm.jobList()
	*list = lib.Tlist_head{Fprev: j.entry, Fnext: j.entry}
	*at[lib.Tlist_head](j.entry) = lib.Tlist_head{Fprev: end, Fnext: end}

	vm.running = j.entry
	result := lib.XJS_ExecutePendingJob(vm.tls, vm.rt, 0)
	vm.running = 0
	return result
}

func (vm *VM) route(o Owner) Route {
	switch {
	case o == nobody:
		return Orphan
	case o.Instance == vm.owner.Instance || o.Instance == 0 || vm.cfg.Route == nil:
		return Adopt
	}
	if parked := vm.parked[o.Instance]; len(parked) > 0 && parked[len(parked)-1].Owner == o {
		return Park // the Resume that is due takes this one too
	}
	return vm.cfg.Route(o)
}

func skipJob(*libc.TLS, uintptr, int32, uintptr) value { return undefined }
