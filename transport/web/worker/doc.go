// Package worker serves the stateless Worker and its assets over HTTP. Its handler is meant for
// Config.Pages of package web, together with Config.IsPage.
//
// Not for applications.
package worker
