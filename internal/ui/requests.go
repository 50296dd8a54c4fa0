package ui

import (
	"context"
	"encoding/json"
	"io"
	"net/http"

	kjson "k8s.io/apimachinery/pkg/util/json"
)

// maxBodyBytes is what an API server accepts.
const maxBodyBytes = 3 << 20

// answer sends a value as JSON, or an error as text.
func answer[T any](handle func(*http.Request) (T, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		value, err := handle(r)
		if err != nil {
			http.Error(w, problemOf(err, false).text(), http.StatusUnprocessableEntity)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(value) // the browser is gone otherwise
	}
}

// write is answer for requests with a body. Beyond what guard checks, they must name the page as their origin, and be JSON, which no
// HTML form can send.
func write[In, Out any](handle func(context.Context, In) (Out, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Origin") != "http://"+r.Host || r.Header.Get("Content-Type") != "application/json" {
			http.Error(w, notThePage, http.StatusForbidden)
			return
		}
		var in In
		body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxBodyBytes))
		if err == nil {
			err = kjson.Unmarshal(body, &in) // keeps integers
		}
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		answer(func(r *http.Request) (Out, error) { return handle(r.Context(), in) })(w, r)
	}
}
