package event

// HandshakeKey is the context key for the *Handshake of Accept.
type HandshakeKey struct{}

// Handshake is what a class in JavaScript and its gateway tell each other beyond
// actor.SocketRequest. Open and Opened in package subscription describe the fields.
type Handshake struct {
	URL     string
	Request []byte

	// Accept sets these.
	Header   map[string][]string
	Response []byte
	Touch    bool
	Wide     bool
}
