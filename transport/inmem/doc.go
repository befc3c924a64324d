// Package inmem is a network in memory. Its hosts have addresses, listeners, streams and packets
// that behave like those of TCP and UDP, and faults can be injected between hosts. Connections are
// net.Conn, listeners net.Listener.
//
//	net := inmem.New(1)
//	a, err := net.Host("10.0.0.1")
//	b, err := net.Host("10.0.0.2")
//	ln, err := b.Listen("10.0.0.2:80")
//	c, err := a.Dial(ctx, "10.0.0.2:80")
//	net.Cut(a, b) // silence: what is written waits, and arrives after Heal
//
// Waiting always uses a condition, a channel or a timer of this process, never the operating
// system. So a network made in a bubble of testing/synctest uses the bubble's time.
//
// As with the kernel, a connection fails when bytes have not arrived for 10 s, and the other end
// may not notice. The seed determines delays within their bounds, and which packets are lost. It
// does not determine the order in which goroutines run.
//
// Not for applications.
package inmem
