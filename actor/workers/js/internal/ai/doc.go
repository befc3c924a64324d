// Package ai runs the chats and embeddings of env.AI on a server with OpenAI's API.
//
// runtime/ai.js sends each run as a request through a [Transport], so it has the output gate, the
// streams and the signals of fetch. Only the Transport knows the server and its key, and no code of
// a Worker can send that key another request.
package ai
