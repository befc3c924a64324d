// Package join turns the modules of a loaded Worker into the one ES module that an isolate runs.
//
// The code is untrusted, so Join runs in the sandbox's child. It works in memory. The bundler does
// try to list the root directory, and continues if that fails.
//
// Names resolve as in workerd: relative to the importer, with or without "./", and with no search
// for extensions or packages. The bundler links each import of a literal name. A computed import()
// and every require() look their module up at run time, in the table of registry.js.
package join
