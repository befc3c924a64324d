// Package contexts stores the tokens that `login` has saved.
//
// A context is a token with a name. It is bound to the directories in which the user has logged in,
// so that a command in another project does not reach the wrong cluster.
package contexts
