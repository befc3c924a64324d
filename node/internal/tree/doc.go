// Package tree has the tests that read the whole module: imports, pure packages, pages and the
// changelog. Any edit makes them run again, so they stand in a package that links nothing.
package tree
