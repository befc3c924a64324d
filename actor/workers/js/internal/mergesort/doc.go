// Package mergesort sorts as V8 does, for comparisons that the language calls inconsistent.
//
// Programs compare with a > b ? 1 : -1, with a > b ? -1 : 0, or with a boolean, and rely on the
// result. V8 only ever asks whether a later element goes before an earlier one, so every stable
// sort that asks likewise gives its order for these. If the answers contradict each other, the
// order depends on the algorithm. Short arrays then get workerd's order, while that of long ones
// varies even between V8's releases.
package mergesort
