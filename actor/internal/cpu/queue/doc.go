// Package queue decides for package cpu whether a node is short of CPU, which event computes next,
// and which call is refused. It is pure: its caller tells it the time and the crowd.
//
// Events wait in lines, one for each method and source. Classes get equal shares of CPU time, and
// the lines of a class divide its share. So a cheap method passes a costly one.
package queue
