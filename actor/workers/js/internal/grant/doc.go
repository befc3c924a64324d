// Package grant has the pure parts of the boundary between a node and code that a Worker has
// loaded.
//
// In RPC, the stub of a service or an object is its address as text, which anyone could write.
// Loaded code therefore sees only sealed addresses, which it can neither make nor read: the props
// in a service's address may hold a token. To hold a sealed address is to have the grant, so the
// node keeps no table that could grow.
package grant
