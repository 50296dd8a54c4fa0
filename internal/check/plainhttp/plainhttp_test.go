package plainhttp

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestErrorsDoNotQuoteATicket(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }))
	defer server.Close()
	for _, path := range []string{"/", "/%zz"} {
		_, err := Request{URL: server.URL + path + "?ticket=secret"}.Headers(t.Context(), server.Client())
		if err == nil || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: got %v", path, err)
		}
	}
}

func TestAnAnswerIsBounded(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = w.Write(make([]byte, maxAnswerBytes+1))
	}))
	defer server.Close()
	response, err := Request{URL: server.URL}.Send(t.Context(), server.Client())
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	read, err := io.Copy(io.Discard, response.Body)
	if _, isTooLarge := errors.AsType[*http.MaxBytesError](err); !isTooLarge || read != maxAnswerBytes {
		t.Errorf("read %d bytes, and got %v", read, err)
	}
}

func TestAFailureWithoutAStatusKeepsItsCode(t *testing.T) {
	for body, want := range map[string]string{"<html>": "Bad Gateway", `{"message": "no endpoints"}`: "no endpoints"} {
		got := ReadStatus(strings.NewReader(body), http.StatusBadGateway, "Bad Gateway")
		if got.Code != http.StatusBadGateway || got.Message != want {
			t.Errorf("%s: got %+v", body, got)
		}
	}
}
