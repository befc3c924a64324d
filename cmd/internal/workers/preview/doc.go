// Package preview runs the previews of the console's editor: see deploy.Previewer.
//
// A preview is a second node in the process of the first, with the overlay of `dev --from`. Its
// network is in memory, so it opens no port through which other users of the machine could read the
// copies or run code. It cannot outlive its node. Its one way to the cluster is the overlay's
// client, which only exports objects. The Workers that the edited one binds run on the same node.
package preview
