// Package founding decides how nodes without a cluster form one.
//
// Exactly N nodes found a cluster together. They know each other only by gossip, which may show
// each of them a different view. So gossip alone never forms a cluster. The nodes agree by
// two-phase commit:
//
//  1. The candidate with the lowest ID proposes a cluster of N candidates that have the same flags.
//  2. Each member promises itself to that proposal and to no other. It stores the promise before it
//     answers.
//  3. When all N have promised, the proposer stores its decision. That is the moment the cluster
//     exists.
//  4. A member that has promised asks the proposer how the proposal ended. Until it knows, it forms
//     and joins nothing else.
//
// A node that broke its promise could be in two clusters, and answer for both.
//
// [Founder] is the protocol of one node. It is pure: the caller says what it sees and carries out
// the [Action] values that come back, in their order.
//
// Not for applications.
package founding
