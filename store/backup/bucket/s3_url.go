package bucket

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/s3utils"
)

// s3URL is what an s3:// URL says.
type s3URL struct {
	bucket   string
	prefix   string // "" or with a slash at its end
	endpoint string // scheme and host; "" for AWS
	region   string // "": from the environment, or the server is asked
	role     bool
	sse      string // the encryption that uploads ask the server for, or ""
	kmsKey   string // names a key, and is no secret
	style    string // a key of styles
}

const sseS3, sseKMS = "AES256", "aws:kms"

// styles are the places where a request names its bucket.
var styles = map[string]minio.BucketLookupType{
	"": minio.BucketLookupAuto, "host": minio.BucketLookupDNS, "path": minio.BucketLookupPath,
}

var (
	errKeysInURL = errors.New("it contains credentials, which process lists and logs would show; " +
		"put them into AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or into ~/.aws/credentials")

	keyParameter = regexp.MustCompile(`(?i)key|secret|token|password|signature`)
	// Only what looks like a parameter's name is quoted in an error. Anything else may be a secret.
	plainParameter = regexp.MustCompile(`^[A-Za-z][A-Za-z_-]{0,23}$`)
	kmsKeyName     = regexp.MustCompile(`^[A-Za-z0-9:/_.-]*$`)
	regionName     = regexp.MustCompile(`^[A-Za-z0-9_-]{1,32}$`)
)

// setting returns a variable without the spaces around it, such as the CR of a file from Windows.
func setting(name string) string { return strings.TrimSpace(os.Getenv(name)) }

func parseS3(text string) (s s3URL, err error) {
	// Look at the text: a secret may have slashes, and then no parser finds it.
	if strings.Contains(text, "@") {
		return s, errKeysInURL
	}
	u, err := url.Parse(text)
	switch {
	case err != nil || u.Host == "" || u.Fragment != "":
		return s, errors.New("it is malformed; write s3://BUCKET/PREFIX?endpoint=HOST&region=REGION")
	case u.Port() != "" || strings.HasSuffix(u.Host, ".amazonaws.com"):
		return s, errors.New("it has a server in place of the bucket; " +
			"write s3://BUCKET/PREFIX?endpoint=HOST:PORT")
	}
	if err := s3utils.CheckValidBucketName(u.Host); err != nil {
		return s, fmt.Errorf("the bucket's name is invalid: %w", err)
	}
	s.bucket = u.Host
	for part := range strings.SplitSeq(u.Path, "/") {
		switch {
		case part == "." || part == "..":
			return s, errors.New("its prefix has . or .. in it; write it out")
		case strings.Contains(part, "&"):
			return s, errors.New("its prefix has an & in it; parameters begin with a ?")
		case part != "":
			s.prefix += part + "/"
		}
	}
	return s, s.setParameters(u.RawQuery)
}

func (s *s3URL) setParameters(query string) error {
	all, err := url.ParseQuery(query)
	if err != nil || strings.Contains(query, "?") {
		return errors.New("its parameters are malformed; write ?endpoint=HOST&region=REGION")
	}
	endpoint := cmp.Or(setting("AWS_ENDPOINT_URL_S3"), setting("AWS_ENDPOINT_URL"))
	for _, name := range slices.Sorted(maps.Keys(all)) {
		value := strings.TrimSpace(all.Get(name))
		switch name {
		case "endpoint":
			endpoint = value
		case "region":
			s.region = value
		case "credentials":
			s.role = value == "role"
		case "sse":
			s.sse = value
		case "kms-key":
			s.kmsKey = value
		case "style":
			s.style = value
		default:
			if keyParameter.MatchString(name) && !strings.Contains(strings.ToLower(name), "kms") {
				return errKeysInURL
			} else if !plainParameter.MatchString(name) {
				name = "…"
			}
			return fmt.Errorf("it has the unknown parameter %s; there are endpoint, region, "+
				"credentials, sse, kms-key and style", name)
		}
		// An empty endpoint usually comes from a variable that is not set. Taken as absent,
		// it would
		// send the data to AWS.
		if value == "" || len(all[name]) > 1 {
			return fmt.Errorf("its parameter %s is empty or repeated; give it one value", name)
		}
	}
	switch {
	case all.Has("credentials") && !s.role:
		return errors.New("credentials can only be role; leave it out to use the credentials in " +
			"AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or in ~/.aws/credentials")
	case s.region != "" && !regionName.MatchString(s.region):
		return errors.New("its region is malformed; give a name such as eu-central-1")
	case endpoint != "":
		s.endpoint, err = cleanEndpoint(endpoint)
	}
	return cmp.Or(err, s.settleEncryption(), s.checkStyle())
}

func (s *s3URL) settleEncryption() error {
	switch sse := strings.ToLower(s.sse); {
	case !kmsKeyName.MatchString(s.kmsKey):
		return errors.New("its kms-key is malformed; give the key's ID, alias or ARN")
	case sse == sseKMS, sse == "" && s.kmsKey != "":
		s.sse = sseKMS
	case s.kmsKey != "":
		return errors.New("kms-key works only with sse=aws:kms; write that, or leave sse out")
	case strings.EqualFold(sse, sseS3):
		s.sse = sseS3
	case sse != "":
		return errors.New("its sse is unknown; write sse=AES256 or sse=aws:kms")
	}
	return nil
}

func (s *s3URL) checkStyle() error {
	if _, ok := styles[s.style]; !ok {
		return errors.New("its style is unknown; write style=host or style=path")
	}
	if u, err := url.Parse(s.endpoint); err == nil && s.style == "host" {
		if _, err := netip.ParseAddr(u.Hostname()); err == nil {
			return errors.New("style=host cannot put the bucket before an IP address; give the " +
				"endpoint's name, or leave style out")
		}
	}
	return nil
}

// cleanEndpoint returns scheme://host[:port]. Without a scheme it is https, unless the traffic
// stays on this machine.
func cleanEndpoint(text string) (string, error) {
	hasScheme := strings.Contains(text, "://")
	if !hasScheme {
		text = "https://" + text
	}
	u, err := url.Parse(strings.TrimRight(text, "/"))
	switch {
	case strings.Contains(text, "@"):
		return "", errKeysInURL
	case err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" ||
		u.RawQuery != "" || u.Fragment != "" || !validPort(u):
		return "", errors.New("its endpoint is malformed; write HOST, https://HOST:PORT or " +
			"http://HOST:PORT")
	case u.Path != "":
		return "", errors.New("its endpoint has a path; put bucket and prefix after s3://")
	}
	host := strings.ToLower(u.Host)
	if ip, _ := netip.ParseAddr(u.Hostname()); !hasScheme &&
		(ip.IsLoopback() || strings.EqualFold(u.Hostname(), "localhost")) {
		u.Scheme = "http"
	}
	usual := map[string]string{"http": ":80", "https": ":443"}[u.Scheme]
	return u.Scheme + "://" + strings.TrimSuffix(host, usual), nil
}

func validPort(u *url.URL) bool {
	_, err := strconv.ParseUint(u.Port(), 10, 16)
	return err == nil || u.Port() == "" && !strings.HasSuffix(u.Host, ":")
}

// String returns a URL that names the same place.
func (s s3URL) String() string {
	var query []string
	if s.endpoint != "" {
		query = append(query, "endpoint="+s.endpoint)
	}
	if s.region != "" {
		query = append(query, "region="+s.region)
	}
	if s.role {
		query = append(query, "credentials=role")
	}
	for _, p := range [][2]string{{"sse", s.sse}, {"kms-key", s.kmsKey}, {"style", s.style}} {
		if p[1] != "" {
			query = append(query, p[0]+"="+p[1])
		}
	}
	u := url.URL{Scheme: "s3", Host: s.bucket, Path: strings.TrimSuffix("/"+s.prefix, "/"),
		RawQuery: strings.Join(query, "&")}
	return strings.ReplaceAll(u.String(), "@", "%40")
}
