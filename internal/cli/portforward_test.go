package cli

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestPortsAreWrittenAsForKubectl(t *testing.T) {
	for typed, want := range map[string]string{
		"5432": "[{5432 5432}]", "8080:80 :443 0:1": "[{8080 80} {0 443} {0 1}]",
		"0": "[]", "80:": "[]", ":": "[]", "http": "[]", "65536": "[]", "x:80": "[]", "1:2:3": "[]",
	} {
		if got, err := parsePorts(strings.Fields(typed)); fmt.Sprint(got) != want || (err != nil) != (want == "[]") {
			t.Errorf("%s: got %v, %v", typed, got, err)
		}
	}
}

func TestASlowReaderIsNoSilence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		reader, local := io.Pipe()
		answer, began := &answerWriter{local: local}, time.Now()
		go func() { _, _ = answer.Write([]byte("a")) }()
		time.AfterFunc(time.Minute, func() { _, _ = reader.Read(make([]byte, 1)) })
		answer.awaitSilence(t.Context())
		if waited := time.Since(began); waited < time.Minute+lastAnswer || waited > time.Minute+2*lastAnswer {
			t.Errorf("it has waited for %s", waited)
		}
	})
}
