// Package workers lets a program run Cloudflare Workers projects. Import it for its effect:
//
//	import _ "github.com/ringfence/ringfence/cmd/workers"
//
// The program's commands `dev` and `deploy` can then bundle a project, and its nodes and gateways
// take the flag --workers. The project's classes and the program's can call each other.
//
// A program that does not import it links neither the JavaScript engine nor the bundler.
package workers
