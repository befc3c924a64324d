// Package dotenv reads .env and .dev.vars files as Wrangler does, which uses npm's dotenv and
// dotenv-expand. The Go libraries differ from those: they refuse lines that Wrangler skips, and
// expand variables that it keeps.
package dotenv
