package tcp

// flagPaces marks every KindHelloReply. Without it, a node of 0.7.0 would not pace Raft's frames to
// this one.
const flagPaces uint16 = 2
