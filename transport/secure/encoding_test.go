package secure

import (
	"strings"
	"testing"
)

// A token with zero bytes would start a node that refuses its own operator.
func TestFilesInUnmarkedUTF16AreRefusedWithTheRemedy(t *testing.T) {
	f := file{"name", []byte(strings.Repeat("a\x00", 16))}
	_, token := parseToken([]file{f})
	_, accessToken := ParseAccessToken(string(f.data))
	_, roles := parseRoles(f)
	_, pem := f.blocks(keyBlock)
	for i, err := range []error{token, accessToken, roles, pem} {
		if err == nil || !strings.Contains(err.Error(), "save it as UTF-8") {
			t.Errorf("%d: %v", i, err)
		}
	}
}
