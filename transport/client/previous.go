package client

// momentBody is true in MessagePack. Without it, a node of 0.7.0 would leave the cluster out of the
// bookmark.
func momentBody() []byte { return []byte{0xc3} }
