package quote

import "testing"

func TestSecretsAreHiddenAndOtherWordsStay(t *testing.T) {
	if got := Text("the token t is not Basic%20dXNlcjpwYXNz, or user:pass", append(SecretsOf("Basic dXNlcjpwYXNz"), "t", "")...); got != "the token * is not Basic%20*, or user:*" {
		t.Error(got)
	}
}
