package program

// AIServer is the server behind env.AI. It has OpenAI's API.
type AIServer struct {
	URL    string             // without /chat/completions
	Key    string             // its bearer token; may be empty
	Models map[string]AIModel // by the names that Workers use
}

// AIModel is a model of an AIServer.
type AIModel struct {
	Name string // at the server
	// KeepsFormat says that chats have OpenAI's format, as Cloudflare's newer models do.
	KeepsFormat bool
}
