// Package plan decides how the table of deployments changes. It is pure.
//
// A deployment has three steps. [Table.Announce] computes what a Worker would become, and notes it
// as pending. Every process loads that and reports; [Await] names the late ones. [Table.Switch]
// gives the table its next number. Only the last step changes what runs, and it is one write. So a
// deployment that is interrupted anywhere has changed nothing, or is complete.
//
// The package also decides which Worker gets a request: see [Route] and [Router].
//
// The scripts in testdata show the rules by example.
//
// Not for applications.
package plan
