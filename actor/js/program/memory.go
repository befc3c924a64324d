package program

// Memory is the state of the memory budget of a process's Workers.
type Memory struct {
	Budget   int
	Bytes    map[string]int // by their use, such as "isolates"
	Waiting  int            // operations that wait for room
	Refused  uint64         // operations, so far
	Refusing bool           // one was refused in the last minutes
}
