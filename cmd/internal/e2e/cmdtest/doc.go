// Package cmdtest runs the commands as processes, for tests. The test binary is the program: see
// [BecomeProgram].
package cmdtest
