package js

import (
	"errors"
	"testing"
)

func TestRequestThatIsPassedOnInCirclesFails(t *testing.T) {
	lines := ""
	for sent := range 100 {
		req, err := outgoing("GET", "http://shop.test/", lines, nil, nil)
		if err != nil {
			if !errors.Is(err, errLoop) || sent != maxHops {
				t.Errorf("after %d requests: %v", sent, err)
			}
			return
		}
		lines = headerLines(req.Header)
	}
	t.Error("the loop does not end")
}
