// Package acmetest runs Pebble, Let's Encrypt's CA for tests, in the test's process, with a DNS
// server of its own. It connects only to the addresses that the test has given it.
package acmetest
