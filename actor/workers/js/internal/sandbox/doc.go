// Package sandbox starts this program again as a child that can do nothing but compute and talk to
// its node. Code that nobody trusts runs there, so a memory error of the engine gains it nothing.
//
// The child confines itself before the node sends it any code. A seccomp filter refuses all but a
// few system calls, and Landlock is a second barrier where the kernel has it. Package process
// limits the child's memory and CPU time from outside.
package sandbox
