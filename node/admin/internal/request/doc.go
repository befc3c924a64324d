// Package request contains the checks that precede an operator's request, whether it concerns the
// cluster or its objects.
package request
