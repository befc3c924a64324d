// Package bound finds the Workers that others bind, and fetches their stable versions from a
// cluster. `dev --from` and the editor's preview run those versions on copies of the objects, so a
// binding never reaches real data.
package bound
