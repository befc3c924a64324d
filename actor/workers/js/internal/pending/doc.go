// Package pending defines the work of an instance, and who waits for which of it. It is pure.
//
// An instance either finishes its work, or everybody who depends on it is told.
//
//	                          declared   operations,   endless   listeners
//	                                     timeouts
//	prevents an eviction      yes        yes           yes       yes
//	delays a deferred update  yes        yes           yes       yes
//	delays a hand-over        yes        if in time    no        no
//	delays any other update   yes        no            no        no
//	its loss closes sockets   yes        yes           yes       no
//
// If memory is short, timers alone prevent no eviction.
package pending
