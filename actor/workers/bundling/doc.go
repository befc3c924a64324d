// Package bundling has what all code needs that esbuild prepares for the runtime, whether it is
// deployed or loaded: the syntax that QuickJS runs correctly, and the names of built-in modules.
//
// Not for applications.
package bundling
