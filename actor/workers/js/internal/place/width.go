package place

// FewIsolates is how many isolates may work in parallel under any budget. Beyond the chosen
// width, further isolates start within the budget when the existing ones are about half full: see
// [Heap.IsFull].
const FewIsolates = 8

// ChooseWidth returns how many isolates of a version work in parallel for its objects, and how many
// for its Worker. limit is the memory of one.
//
// An isolate runs one callback at a time, so each CPU needs one. But each also holds a copy of the
// module. So beyond a few, the budget must cover both kinds at their limit. Otherwise a small
// container on a large machine would spend its budget on copies.
func ChooseWidth(cpus, budget, limit int) int {
	return min(cpus, max(FewIsolates, budget/limit/2))
}
