package wranglerapi

import "net/http"

func refuseUnknown(q *request) (any, error) {
	return nil, refuse(http.StatusNotFound, codeNoRoute,
		"%s %.200s is not supported by Ringfence", q.Method, q.URL.Path)
}
