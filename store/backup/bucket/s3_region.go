package bucket

import (
	"net/http"
	"regexp"
	"strings"

	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/signer"
)

var (
	fallbackHost = regexp.MustCompile(`^((?:.+\.)?s3\.(?:dualstack\.)?)us-east-1\.amazonaws\.com$`)
	signedRegion = regexp.MustCompile(`/((?:[a-z]+-){2,}[0-9]+)/s3/aws4_request`)
)

// regionTransport sends a request to the region of AWS that it is signed for. The library has a
// table of regions, and sends newer ones to us-east-1, even if the endpoint names another host.
type regionTransport struct {
	next http.RoundTripper
	keys *credentials.Credentials
}

func (t regionTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	host := fallbackHost.FindStringSubmatch(r.URL.Host)
	signed := signedRegion.FindStringSubmatch(r.Header.Get("Authorization"))
	if host == nil || signed == nil || signed[1] == "us-east-1" {
		return t.next.RoundTrip(r)
	}
	k, err := t.keys.GetWithContext(nil)
	if err != nil {
		return nil, err
	}
	region, domain := signed[1], ".amazonaws.com"
	switch {
	case strings.HasPrefix(region, "cn-"):
		domain = ".amazonaws.com.cn"
	case strings.HasPrefix(region, "eusc-"):
		domain = ".amazonaws.eu"
	}
	r = r.Clone(r.Context())
	r.URL.Host = host[1] + region + domain
	r.Host = r.URL.Host
	r = signer.SignV4(*r, k.AccessKeyID, k.SecretAccessKey, k.SessionToken, region)
	return t.next.RoundTrip(r)
}
