package identity

import (
	"fmt"
	"net/http"
)

// HeaderBytesMax bounds the headers of an HTTP request or a gRPC call.
const HeaderBytesMax = 16 << 10

// LimitHeaders makes a server with a handler answer 431 if the request line and the headers exceed HeaderBytesMax.
// MaxHeaderBytes alone bounds only the memory: net/http accepts 4 KiB more, and 8 KiB more on a reused connection.
func LimitHeaders(server *http.Server) {
	next := server.Handler
	server.MaxHeaderBytes = HeaderBytesMax
	server.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if size := headerBytes(r); size > HeaderBytesMax {
			message := fmt.Sprintf("the URL and the headers have %d bytes, and at most %d are accepted", size, HeaderBytesMax)
			http.Error(w, message, http.StatusRequestHeaderFieldsTooLarge)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// headerBytes returns the size of the request line and the headers, as HTTP/1.1 writes them.
func headerBytes(r *http.Request) int {
	size := len(r.Method) + len(r.RequestURI) + len(r.Proto) + len(r.Host) + len("  \r\nHost: \r\n\r\n")
	for name, values := range r.Header {
		for _, value := range values {
			size += len(name) + len(value) + len(": \r\n")
		}
	}
	return size
}
