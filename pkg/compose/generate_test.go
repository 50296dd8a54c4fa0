package compose_test

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose"
)

const (
	generateLine = `generate: {password: {renewOn: "${schema.spec.rotation}"}, token: {length: 12}}`
	generating   = `
spec:
  schema: {apiVersion: v1alpha1, kind: Database, group: example.org, spec: {rotation: integer, user: string}}
  resources:
  - id: login
    deletionPolicy: Orphan
    ` + generateLine + `
    template: {apiVersion: v1, kind: Secret, metadata: {name: login}, stringData: {user: "${schema.spec.user}"}}
  - id: copy
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: copy}, data: {password: "${string(login.data.password)}"}}
`
)

func rotation(round int64) map[string]any { return map[string]any{"rotation": round, "user": "me"} }

func (f *fixture) login() *corev1.Secret {
	f.Helper()
	secret, err := f.client.CoreV1().Secrets(f.consumerNamespace).Get(f.Context(), "login", metav1.GetOptions{})
	if err != nil {
		f.Fatal(err)
	}
	return secret
}

// password also checks that it is no placeholder, and that the dependent has it.
func (f *fixture) password() string {
	f.Helper()
	password := string(f.login().Data["password"])
	if copied := f.child("copy").Data["password"]; copied != password || password == "" || strings.Contains(password, "placeholder") {
		f.Fatalf("the password is %q, and its copy %q", password, copied)
	}
	return password
}

func (f *fixture) expectPassword(want, after string) {
	f.Helper()
	if got := f.password(); got != want {
		f.Fatalf("after %s, the password is %q, want %q", after, got, want)
	}
}

func TestGeneratedValueStaysUntilRenewOnChanges(t *testing.T) {
	f := newFixture(t, generating, rotation(1))
	f.admit()
	f.nothingWritten()
	f.apply()
	password, first := f.password(), f.login()
	if !regexp.MustCompile(`^[A-Za-z0-9]{32}$`).MatchString(password) || len(first.Data["token"]) != 12 {
		t.Fatalf("generated %q", first.Data)
	}
	f.composer = compose.New(f.planes, nil)
	if f.write(); f.login().ResourceVersion != first.ResourceVersion {
		t.Error("another replica writes the Secret again")
	}
	f.program = f.compile(strings.NewReplacer("{renewOn", "{length: 40, renewOn", "length: 12", "renewOn: new", "${schema.spec.user}", "you").Replace(generating))
	f.write()
	f.expectPassword(password, "a revision")

	f.change(rotation(2))
	if !f.admit().WouldChangeChildren() {
		t.Error("another renewOn gives the same hash")
	}
	f.expectPassword(password, "a dry run")
	if f.apply(); len(f.password()) != 40 || string(f.login().Data["token"]) != string(first.Data["token"]) {
		t.Errorf("after a rotation: %q, before: %q", f.login().Data, first.Data)
	}
}

func TestLateReplicaKeepsGeneratedValues(t *testing.T) {
	f := newFixture(t, generating, rotation(1))
	for round := range int64(2) { // a create, then a rotation
		f.change(rotation(round))
		seen := f.admit().Seen
		late := f.request()
		late.Seen = seen
		f.apply()
		password := f.password()
		if result, err := f.composer.Apply(t.Context(), late, &store{instance: late.Instance}); err != nil || result.Err != nil {
			t.Fatal(result, err)
		}
		f.expectPassword(password, "a write from an older state")
	}
}

func TestGeneratedValueIsTakenBackWithItsRenewOn(t *testing.T) {
	f := newFixture(t, generating, rotation(1))
	fresh := f.store.get()
	f.write()
	password := f.password()
	for _, round := range []int64{1, 2} {
		for !f.teardown() {
			continue
		}
		fresh.SetUID(types.UID(fmt.Sprint("successor-", round, f.consumerNamespace)))
		f.store.put(fresh)
		f.change(rotation(round))
		if f.write(); (f.password() == password) != (round == 1) {
			t.Errorf("with renewOn %d, the password is %q after %q", round, f.password(), password)
		}
	}
}

func TestGenerateKeepsAnExistingKeyAndRenewsAMissingOne(t *testing.T) {
	f := newFixture(t, strings.NewReplacer(generateLine, "", "stringData: {", "stringData: {password: old, ").Replace(generating), rotation(1))
	f.write()
	f.program = f.compile(generating)
	f.write()
	f.expectPassword("old", "adding generate")

	secret := f.login()
	delete(secret.Data, "password")
	if _, err := f.client.CoreV1().Secrets(f.consumerNamespace).Update(t.Context(), secret, metav1.UpdateOptions{}); err != nil {
		t.Fatal(err)
	}
	if f.apply(); len(f.password()) != 32 || f.login().Annotations[v1alpha1.AnnotationDesiredHash] != secret.Annotations[v1alpha1.AnnotationDesiredHash] {
		t.Errorf("want a new value and the same hash, got %v", f.login())
	}
}

func TestGeneratedValueOutlivesARevisionThatDropsItsKey(t *testing.T) {
	for name, line := range map[string]string{"renamed": "generate: {password: {}, key: {}}", "no key left": ""} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, generating, rotation(1))
			f.write()
			password, token := f.password(), string(f.login().Data["token"])
			edited := strings.Replace(generating, generateLine, line, 1)
			for _, blueprint := range []string{edited, strings.Replace(edited, "${schema.spec.user}", "you", 1), generating} {
				f.program = f.compile(blueprint)
				f.apply()
				written := f.login()
				if f.apply(); string(written.Data["token"]) != token || f.login().ResourceVersion != written.ResourceVersion {
					t.Fatalf("want the token %q and no further write, got %v and then %v", token, written, f.login())
				}
				f.expectPassword(password, "a revision")
			}
			f.program = f.compile(strings.Replace(generating, generateLine, "holdsData: false\n    generate: {password: {}}", 1))
			if f.apply(); f.login().Data["token"] != nil {
				t.Error("the key stays in a Secret without data")
			}
		})
	}
}

func TestPlansAndMessagesHideGeneratedValues(t *testing.T) {
	f := newFixture(t, generating, rotation(1))
	f.write()
	password := f.password()
	expectHidden := func(text []byte, err error) {
		t.Helper()
		hidden, _ := json.Marshal(v1alpha1.HiddenValue)
		if s := string(text); err != nil || strings.Contains(s, password) || strings.Contains(s, base64.StdEncoding.EncodeToString([]byte(password))) ||
			!strings.Contains(s, strings.Trim(string(hidden), `"`)) {
			t.Errorf("want %s to be hidden: %s, %v", password, text, err)
		}
	}
	f.change(rotation(2))
	changes, _ := f.changes()
	expectHidden(json.Marshal(changes))
	f.change(rotation(1))
	for _, label := range []string{"?${string(login.data.password)}", "?${base64.encode(login.data.password)}", "${string(ip(string(login.data.password)))}"} {
		f.program = f.compile(strings.Replace(generating, "{name: copy}", `{name: copy, labels: {a: "`+label+`"}}`, 1))
		expectHidden(json.Marshal(f.refused()))
		result, err := f.composer.Apply(t.Context(), f.request(), f.store)
		if err != nil {
			t.Fatal(err)
		}
		expectHidden(json.Marshal(fmt.Sprint(result.Warnings, result.Err, result.Instance)))
	}
}
