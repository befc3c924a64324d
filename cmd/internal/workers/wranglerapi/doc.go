// Package wranglerapi serves the part of Cloudflare's API that Wrangler needs to deploy and tail.
//
// It only translates. Each request is made with a client that has logged in with the sender's own
// token, so plans, checks, rights and the log of changes are those of Ringfence's own commands. The
// node's client only reads: the files of versions that the token's client has listed, and the names
// of stores, of which a deployer is shown its own.
//
// The requests of one Wrangler command may reach different nodes, so none keeps anything that
// another needs. Such state is in the cluster, or in a ticket that Wrangler brings back. Only
// the file of an import stays on one node, which takes its orders from the cluster.
package wranglerapi
