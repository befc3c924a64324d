// Package serve answers HTTP requests with the stateless Worker and its assets. Its handler is
// meant for Config.Pages of package web, together with Config.IsPage.
//
// Not for applications.
package serve
