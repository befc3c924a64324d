// Package changes logs the changes of operators, with who made them.
//
// The node that receives a request logs it, because only that node has seen the sender's
// certificate or token.
package changes
