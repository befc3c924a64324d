// Package pagetest finds the parts of a page that tests run or check. Markers delimit them, so a
// heading can change without breaking a test:
//
//	<!-- test: NAME -->
//	…
//	<!-- end -->
package pagetest
