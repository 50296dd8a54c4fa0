package kind

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/rest"
)

func TestAMetadataClientGetsOneObject(t *testing.T) {
	store, s, client := served(t)
	created, err := client.Create(t.Context(), widget(store.Kind, "a"), metav1.CreateOptions{})
	if err != nil {
		t.Fatal(err)
	}
	partial, err := metadata.NewForConfig(&rest.Config{Host: s.url + "/clusters/" + one.String()})
	if err != nil {
		t.Fatal(err)
	}
	got, err := partial.Resource(store.Kind.GVR()).Namespace(namespace).Get(t.Context(), "a", metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if got.UID == "" || got.UID != created.GetUID() {
		t.Errorf("uid %q, want %q", got.UID, created.GetUID())
	}
}
