// pnpm links its packages with junctions. The bundler follows them only if Go reports them as
// symbolic links, and otherwise does not find what those packages import.
//go:debug winsymlink=0

package main
