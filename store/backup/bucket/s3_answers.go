package bucket

import (
	"bytes"
	"cmp"
	"encoding/xml"
	"errors"
	"io"
	"net/http"
	"strings"

	"github.com/ringfence/ringfence/store/backup/internal/transfer"
)

// maxDocument bounds an answer that is not a file. A page of 1,000 of the longest keys has 4 MiB.
const maxDocument = 16 << 20

var (
	errNotS3  = errors.New("the answer is not from S3, and may be a proxy's web page")
	errNoDate = errors.New("the answer lacks the header Last-Modified, which S3 sends with each " +
		"file, so it may be a proxy's web page")
	errCut = transfer.MarkTemporary(errors.New("the answer is incomplete"))
)

// answerTransport lets a success through only if its body is the one that S3 gives to the request.
//
// S3 can send an error with status 200, and a proxy can send a web page. The library takes any XML
// for a listing, and ignores the body after an upload. So a restore would go back to an older
// restore point, and a backup would confirm one that the bucket does not have.
type answerTransport struct{ next http.RoundTripper }

func (t answerTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	answer, err := t.next.RoundTrip(r)
	if err != nil || answer.StatusCode >= http.StatusMultipleChoices || isFile(r, answer) {
		return answer, err
	}

	text, err := io.ReadAll(io.LimitReader(answer.Body, maxDocument))
	answer.Body.Close()
	if err != nil {
		return nil, cmp.Or(r.Context().Err(), errCut)
	}
	answer.Body = io.NopCloser(bytes.NewReader(text))

	var document struct{ XMLName xml.Name }
	err = xml.Unmarshal(text, &document)
	switch root := document.XMLName.Local; {
	case root == "Error": // as in AWS's SDKs, so that the request is repeated
		answer.StatusCode = http.StatusInternalServerError
		answer.Status = "500 Internal Server Error"
	case r.Method != http.MethodGet && len(bytes.TrimSpace(text)) == 0:
	case asksForFile(r) && answer.Header.Get("Last-Modified") == "":
		return nil, errNoDate
	case !isExpectedRoot(r, root) || answer.StatusCode != http.StatusOK:
		return nil, errNotS3
	case err != nil:
		return nil, errCut
	}
	return answer, nil
}

// isExpectedRoot reports whether XML with a root element can answer a request.
func isExpectedRoot(r *http.Request, root string) bool {
	query := r.URL.Query()
	if query.Has("location") { // servers differ: SeaweedFS sends a CreateBucketConfiguration
		return root != "" && !strings.EqualFold(root, "html")
	}
	return query.Has("list-type") && root == "ListBucketResult"
}

// isFile goes by the headers, because a file may have any content. getRange checks it further.
func isFile(r *http.Request, answer *http.Response) bool {
	return asksForFile(r) && answer.Header.Get("Last-Modified") != "" &&
		(answer.StatusCode == http.StatusOK || answer.StatusCode == http.StatusPartialContent)
}

func asksForFile(r *http.Request) bool { return r.Method == http.MethodGet && r.URL.RawQuery == "" }
