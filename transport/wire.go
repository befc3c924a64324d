package transport

import "github.com/ringfence/ringfence/ring"

// Kind is the kind of a frame's body. New kinds get higher numbers. A peer answers an unknown kind
// with KindError, and the connection continues.
type Kind uint8

const (
	KindHello      Kind = 1 // first frame of a connection, body Hello
	KindHelloReply Kind = 2 // body HelloReply
	KindCall       Kind = 3 // body Call
	KindReply      Kind = 4 // body Reply; the answer to KindCall
	KindRaft       Kind = 5 // Raft messages of many groups, opaque here; no answer
	KindRequest    Kind = 6 // body Request; the answer is KindResponse
	KindResponse   Kind = 7 // body Response
	KindChunk      Kind = 8 // bulk data, opaque here; the answer is KindResponse
	KindError      Kind = 9 // body ErrorBody: the frame with this ID was not understood
	// KindGoAway means that the peer is stopping. Start nothing new on this connection, and close
	// it when everything is answered. It has no body and no answer.
	KindGoAway Kind = 10

	// On connections for WebSockets, the header's ID is the number of a subscription.
	KindSubscribe Kind = 11 // gateway → owner, body Subscribe
	KindSeen      Kind = 12 // gateway → owner, body Seen; with ID 0 it is a heartbeat
	KindPart      Kind = 13 // owner → gateway, body Part
	KindEnd       Kind = 14 // owner → gateway, body End

	// KindReplyPart has the size of a call's result, as four bytes in little endian, and then its
	// next bytes. The KindReply that follows has the last ones. Other replies may come in between.
	KindReplyPart Kind = 15
)

// FlagTakesParts on a KindCall says that its connection understands KindReplyPart.
const FlagTakesParts uint16 = 4

// Purpose is what a connection is for. Each kind of traffic has its own connections, so that none
// waits behind another.
type Purpose uint8

const (
	PurposeCalls Purpose = 1
	PurposeRaft  Purpose = 2
	PurposeBulk  Purpose = 3
	// PurposeSockets is for the subscriptions of gateways, which hold WebSockets. Version 0.1
	// refuses such connections.
	PurposeSockets Purpose = 4
	// PurposeRelay carries another connection in chunks, which have no answer. The node passes
	// their bytes on to the member Hello.WantNode, and back.
	PurposeRelay Purpose = 5
)

// Limits of one frame's body.
const (
	MaxHelloBody = 64 << 10
	MaxCallBody  = 32 << 20
	MaxRaftBody  = 8<<20 + 64<<10 // the largest batch, 8 MiB, and what Raft adds to it
	MaxBulkBody  = MaxRaftBody    // a snapshot's chunk may be one key with the largest value
	// MaxSocketsBody has room for the state of all sockets that an object may have.
	MaxSocketsBody = 34 << 20
	MaxRelayBody   = 32 << 10
	MaxDepth       = 64
)

// Header comes before every body. It has a fixed size; see HeaderSize for its layout. Its checksum
// covers everything after itself, including the body.
type Header struct {
	Kind  Kind
	Flags uint16
	ID    uint64     // a response has the ID of its request
	Epoch ring.Epoch // of the newest ring that the sender knows
}

// Hello opens a connection. Clients have no Node and no Boot. Cluster is zero if the sender does
// not know it yet.
type Hello struct {
	MinVersion, MaxVersion uint8
	Purpose                Purpose
	Cluster                ring.ClusterID
	Node                   ring.NodeID
	// Boot is a node's boot ID. A client, whose Node is 0, sends a connection ID instead: the
	// server closes an earlier connection with the same ID. 0 means none.
	Boot ring.BootID
	// WantNode is the node that the dialer wants to reach, or 0 for any node. Another node refuses
	// the connection.
	WantNode ring.NodeID
}

// HelloReply accepts a connection, or refuses it with a text in Error that says what to do. After a
// refusal the connection closes.
type HelloReply struct {
	Version uint8
	Cluster ring.ClusterID
	Node    ring.NodeID
	Boot    ring.BootID
	Error   string
	Code    Code // classifies Error
}

// Encoding is the encoding of an argument or a result.
type Encoding uint8

const (
	EncodingNone    Encoding = 0 // no argument, no result
	EncodingMsgpack Encoding = 1
	EncodingJSON    Encoding = 2
)

// Call is one call of a method. Its body is a msgpack array of the fields in this order. A receiver
// ignores additional elements.
type Call struct {
	Class, Key, Method string
	Encoding           Encoding
	Arg                []byte // aliases the frame's body when decoded
	TimeoutMillis      uint64 // time left until the deadline when the call was sent; 0 = none
	// Stream and Generation keep the calls of one Ref in order. The calls of a stream are sent in
	// order on one connection. If the server refuses one of them (it did not run), it also refuses
	// all later ones with the same stream and generation on this connection. The client waits for
	// all answers and then continues with a higher generation. The same happens if a call with an
	// idempotency key fails with an error that is not the application's: the client will send it
	// again, and it may then run for the first time. A refusal with Reply.RetryMillis lets the
	// generation go on, unless the call has a key and lacks NoRetry.
	Stream     uint64
	Generation uint64
	Chain      []string // objects that wait for this call, outermost first
	// Idempotent is the idempotency key, or empty. An owner that has already answered a call with
	// this key repeats its answer.
	Idempotent string
	// Waiting is how many objects at the end of Chain certainly wait until this call is answered.
	// It is not sent if it is 0.
	Waiting uint64
	// Repeated says that an earlier attempt may have run.
	Repeated bool
	// Caller is the principal that started the call chain, or nil. It is encoded as two fields,
	// role and name. The zero Principal is an anonymous user of a gateway: a field after
	// SentMillis tells it from nil.
	Caller *Principal
	// SentMillis is when the call was sent, counted from before the connection was dialed. 0 means
	// the same as for the call before.
	SentMillis uint64
	// Cause says why the calling object runs, or is 0.
	Cause uint32
	// NoRetry says that the client treats the call like one without an idempotency key: it does not
	// send it again if it may have run.
	NoRetry bool
	// Trace is an encoded tracing.Context, or empty. Like Arg, it aliases the decoded body.
	Trace []byte
	// InSeries says that the call belongs to a Series. If a reset or the end of the lease fails it,
	// the server refuses the later calls of its generation that have not begun.
	InSeries bool
	// AgeSeconds is at least the time since the attempt that may have run, if the call is Repeated
	// and has an idempotency key. An owner that may have forgotten the key since does not run it.
	AgeSeconds uint32
}

// Principal is the identity on whose behalf a call or a request is made.
type Principal struct{ Role, Name string }

// Reply is the answer to a Call. Its body is a msgpack array of the fields in this order.
type Reply struct {
	Code     uint16 // actor.Code; 0 = success
	Outcome  uint8  // actor.Outcome
	Flags    uint8  // Flag…
	Encoding Encoding
	Result   []byte // aliases the frame's body when decoded
	App      string
	Message  string
	Epoch    ring.Epoch // of the owner's token; 0 if this node is not the owner
	Token    uint64
	// Hint is the node to ask next, or 0 if unknown. Token and Epoch are then those under which
	// that node owned the shard.
	Hint ring.NodeID
	// RetryMillis is actor.Error.RetryAfter.
	RetryMillis uint32
}

// Flags of a Reply.
const (
	FlagRetryable  uint8 = 1 << 0
	FlagOverloaded uint8 = 1 << 1
	FlagRemote     uint8 = 1 << 2
	FlagReset      uint8 = 1 << 3
	FlagRelayed    uint8 = 1 << 4
	FlagConflict   uint8 = 1 << 5
)

// Request is a named request between processes. Method calls do not use it. The name determines the
// type of the msgpack value in Body.
type Request struct {
	Name   string
	Body   []byte
	Caller *Principal // as in a Call
	// PatienceMillis is the sender's AttemptTimeout; 0 means MinAttemptTimeout.
	PatienceMillis uint64
}

// Response is the answer to a Request or a chunk. Error is empty on success.
type Response struct {
	Error string
	Body  []byte
	Code  Code // classifies Error
}

// ErrorBody is the body of KindError.
type ErrorBody struct{ Message string }
