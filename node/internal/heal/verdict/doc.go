// Package verdict decides whether a damaged node may give its copy up. It only computes.
package verdict
