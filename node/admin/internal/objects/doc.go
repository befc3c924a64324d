// Package objects runs operators' requests about objects: listing, inspecting, tailing, calling,
// exporting, changing and rewinding them.
//
// Any node accepts a request. [Service] finds the shard that it concerns (operations.go), and
// forwards it to that shard's owner (owner.go). There the application authorizes it (authorize.go),
// and a read gets a consistent view of the shard (views.go). Lists ask all members instead, and
// merge their responses.
//
// [Config] declares all that the package uses of its node.
package objects
