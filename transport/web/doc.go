// Package web lets anything that speaks HTTP call objects. It serves the port for applications:
// calls below /v1/, and the application's own pages everywhere else. README.md describes the calls
// and their errors.
//
// Most programs use it through cmd.App. To run your own server, mount the handler that [NewHandler]
// returns:
//
//	h, err := web.NewHandler(web.Config{Client: c, Authenticate: knowUser})
//	…
//	err = http.ListenAndServe("localhost:8080", h)
//
// [Serve] serves the handler with limits that keep slow and idle callers from exhausting the port.
//
// [Connect] opens WebSockets to objects on the application's own paths.
package web
