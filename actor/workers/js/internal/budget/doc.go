// Package budget bounds the memory that one process uses for Workers.
//
// Resident memory is that of isolates and programs. It is only counted here: the runtime asks for
// the room that is left, and evicts idle instances under pressure. Data in flight is charged to an
// Account, which waits or refuses when the budget is full.
//
// Each wait ends after MaxWait, because the waiters may hold the memory that they wait for.
// A Lane bounds what is on its way to one receiver. A Match has the stack of a regular expression.
// ledger.go and size.go have the decisions.
package budget
