package bucket

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/minio/minio-go/v7"
)

// isFromS3 tells an answer of S3 from one for which the library has made up a code.
func isFromS3(e minio.ErrorResponse) bool { return e.XMLName.Local != "" }

func isNoSuchKey(e minio.ErrorResponse) bool {
	return e.StatusCode == http.StatusNotFound && e.Code == minio.NoSuchKey && isFromS3(e)
}

// s3ErrorMayPass reports whether a request is worth repeating. What a wrong endpoint would cause as
// well counts only if the server has answered before.
func s3ErrorMayPass(err error, answered bool) bool {
	e, ok := errors.AsType[minio.ErrorResponse](err)
	if !ok {
		_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
		return answered && !untrusted
	}
	switch e.Code {
	case "SlowDown", "RequestTimeout", "OperationAborted", "IncompleteBody", "BadDigest",
		"Throttling", "ThrottlingException", "KMS.ThrottlingException":
		return true
	case "ExpiredToken": // the keys are read again
		return answered
	}
	switch e.StatusCode {
	case http.StatusTooManyRequests, http.StatusRequestTimeout:
		return true
	case http.StatusNotImplemented, http.StatusInsufficientStorage:
		return false
	case http.StatusNotFound:
		return answered && !isFromS3(e)
	}
	return e.StatusCode >= 500 && (answered || isFromS3(e))
}

// explainS3Error adds the remedy to an error of the library.
func explainS3Error(err error) error {
	if _, ok := errors.AsType[keyError](err); ok || err == nil || err == ErrNotFound ||
		errors.Is(err, context.Canceled) {
		return err
	}
	if e, ok := errors.AsType[minio.ErrorResponse](err); ok {
		if (e.StatusCode == http.StatusNotFound || e.StatusCode == http.StatusForbidden) &&
			!isFromS3(e) {
			e.Code = "" // the library has made up a code
		}
		said := fmt.Sprintf("%d %s", e.StatusCode, http.StatusText(e.StatusCode))
		if e.Code != "" && !strings.Contains(e.Code, " ") { // else Message may be a whole page
			said = fmt.Sprintf("%s (%.200s)", e.Code, strings.TrimSuffix(e.Message, "."))
		}
		return fmt.Errorf("the server answered %s; %s", said, remedyFor(e))
	}
	if e, ok := errors.AsType[*url.Error](err); ok {
		err = e.Err // the caller names bucket and file
	}
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		return fmt.Errorf("the server did not answer in time (%w); check it, and the way to it",
			err)
	case errors.Is(err, http.ErrSchemeMismatch):
		return fmt.Errorf("%w; write the endpoint with http://", err)
	case untrusted:
		return fmt.Errorf("%w; renew the server's certificate, or name its authority in "+
			"SSL_CERT_FILE", err)
	}
	return fmt.Errorf("%w; check that the endpoint is a running S3 server", err)
}

func remedyFor(e minio.ErrorResponse) string {
	switch e.Code {
	case "NoSuchBucket":
		return "create the bucket, or correct its name"
	case "InvalidAccessKeyId", "SignatureDoesNotMatch":
		return "check AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or ~/.aws/credentials"
	case "ExpiredToken", "InvalidToken":
		return "renew the credentials and AWS_SESSION_TOKEN"
	case "AccessDenied":
		return "check the credentials, and allow them s3:ListBucket, s3:GetObject, s3:PutObject " +
			"and s3:DeleteObject; if the bucket's policy demands encryption, put sse=AES256 or " +
			"sse=aws:kms into the URL"
	case "AuthorizationHeaderMalformed", "InvalidRegion", "PermanentRedirect",
		"IllegalLocationConstraintException":
		return "put region=" + cmp.Or(e.Region, "REGION") + " into the URL"
	case "RequestTimeTooSkewed":
		return "synchronize this machine's clock with NTP"
	case "InvalidObjectState":
		return "bring the file back from the archive, and remove the bucket's lifecycle rules"
	}
	switch {
	case e.StatusCode == http.StatusForbidden && !isFromS3(e):
		return "that answer is not from S3: check the endpoint, and any proxy or firewall before it"
	case e.StatusCode == http.StatusRequestEntityTooLarge:
		return "let the proxy in front of the server accept bodies of 128 MiB"
	case e.StatusCode == http.StatusInsufficientStorage || strings.Contains(e.Code, "Quota"):
		return "make room there, or lower --backup-keep"
	case e.StatusCode >= 500 || e.StatusCode == http.StatusTooManyRequests:
		return "it is overloaded or broken: see its log"
	case strings.Contains(e.Message, "HTTPS"):
		return "write the endpoint with https://"
	}
	return "check that the endpoint is an S3 server, and its scheme and region"
}
