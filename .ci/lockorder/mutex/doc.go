// Package lockorder has mutexes that check the order in which they are taken against the table in
// node/docs/concurrency.md. The module's own files use them in place of sync.Mutex and sync.RWMutex
// when .ci/locks builds them; nothing else does.
package lockorder
