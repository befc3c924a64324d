package coding

import "testing"

func TestChoose(t *testing.T) {
	for accepted, want := range map[string]string{
		"": "", "identity": "", "deflate, zstd": "", "gzip;q=0": "", "*;q=0": "",
		"gzip, deflate, br, zstd": "br", "GZip": "gzip", "*": "br", "br;q=0, *": "gzip",
		"*, br ; Q=0.0": "gzip", "br;q=0.5, gzip;q=0.8": "gzip", "gzip;q=NaN": "gzip",
		"gzip;q=-1": "", "gzip;": "gzip", "xgzip, brr": "",
	} {
		if got := Choose([]string{accepted}, Brotli, Gzip); got != want {
			t.Errorf("%q: got %q, want %q", accepted, got, want)
		}
	}
	if got := Choose([]string{"deflate", "gzip"}, Brotli, Gzip); got != Gzip {
		t.Errorf("two lines: got %q", got)
	}
}

func TestShrinks(t *testing.T) {
	for contentType, want := range map[string]bool{
		"text/html; charset=utf-8": true, "Application/JSON": true, "image/svg+xml": true,
		"application/problem+json": true, "application/wasm": true, "text/x-component": true,
		"": false, "text/event-stream;charset=UTF-8": false, "image/png": false,
		"font/woff2": false, "application/octet-stream": false, "video/mp4": false,
		"application/vnd.openxmlformats-officedocument.wordprocessingml.document": false,
	} {
		if Shrinks(contentType) != want {
			t.Errorf("%q: want %v", contentType, want)
		}
	}
}
