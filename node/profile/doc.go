// Package profile takes CPU and heap profiles of a running node, for the command profile.
//
// Only the port of --listen serves the request, to the roles that package access names. No HTTP
// port does, so neither a browser nor a Worker's fetch reaches it. Never import net/http/pprof: it
// would add its routes to the default mux of each program that embeds a node.
//
// Not for applications.
package profile
