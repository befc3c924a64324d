// Package build compares what the programs of nodes can do. While an update spreads, old and new
// programs serve side by side, and a shard must not go to a program that cannot work with it. The
// package is pure.
//
// The rules:
//
//  1. A shard never goes to a program with a lower state version (see actor.StateVersion) than
//     its objects have stored. That program would refuse them.
//  2. A shard never goes back to an older program: one that lacks a class, a method or a state
//     version that the owner's has, while the owner's lacks nothing. So an update moves each
//     object once, forward.
//  3. If the owner's program cannot run a call, but another replica's can, the shard goes there.
//
// A node that stops or leaves breaks rules 1 and 2 if no other node can take its shards: then their
// objects wait for a node with a newer program.
//
// A node that does not answer has no known build. Rule 1 treats it as a program without state
// versions, rule 2 treats it as equal to the owner's, and rule 3 ignores it.
//
// Not for applications.
package build
