package moves

import (
	"errors"
	"fmt"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/registry"
)

const restored = "uid: restored"

func TestDataHasToBeOnTheNewHostAndConfirmed(t *testing.T) {
	s := newScene(t)
	s.child("ConfigMap", "settings", v1alpha1.DataNone, "")
	s.child("ConfigMap", "volume", v1alpha1.DataHeld, "")
	s.rejects("first: ConfigMap default/volume")
	s.next.add("ConfigMap", "volume", `deletionTimestamp: "2020-01-01T00:00:00Z"`, "")
	s.rejects("first: ConfigMap default/volume")
	s.next.forbid("volume")
	s.rejects("can't be read")

	s.next.add("ConfigMap", "volume", restored, "")
	s.next.add("ConfigMap", "settings", "uid: theirs", "")
	s.request.DataRestored = false
	s.rejects("--data-restored")
	if rows := s.plans("settings Create", "volume Found stays").Resources; rows[0].UID != "" || rows[1].UID != "restored" {
		t.Errorf("it should take the volume and nothing else: %+v", rows)
	}
}

func TestDataWithoutAMarkStaysOnTheOldHost(t *testing.T) {
	s := newScene(t)
	s.child("Bucket", "bucket", v1alpha1.DataNone, "spec: {forProvider: {region: north}}")
	s.child("ProviderConfig", "access", v1alpha1.DataNone, "")
	_, salt := s.child("Secret", "salt", v1alpha1.DataNone, "")
	salt.Produced = true
	left, _ := s.child("ConfigMap", "left", v1alpha1.DataNone, "")
	left.State = v1alpha1.StateOrphaned
	for _, row := range s.plans("bucket Missing stays", "access Create stays", "salt Missing stays", "left Skip stays").Move.Resources {
		if row.HoldsData != v1alpha1.DataHeld {
			t.Errorf("%s would be deleted on the old host", row.Name)
		}
	}
}

func TestAMoveTakesNoDataOfAnotherInstance(t *testing.T) {
	for name, metadata := range map[string]string{
		"its child":          fmt.Sprintf("labels: {%s: another, %s: consumer}", v1alpha1.LabelInstanceUID, v1alpha1.LabelConsumerCluster),
		"another consumer's": fmt.Sprintf("labels: {%s: instance, %s: another}", v1alpha1.LabelInstanceUID, v1alpha1.LabelConsumerCluster),
		"released":           "annotations: {" + v1alpha1.AnnotationReleasedBy + ": another}",
		"retained":           "annotations: {" + v1alpha1.AnnotationRetained + `: "true"}`,
	} {
		t.Run(name, func(t *testing.T) {
			s := newScene(t)
			s.child("ConfigMap", "volume", v1alpha1.DataHeld, "")
			s.next.add("ConfigMap", "volume", metadata, "")
			s.rejects("belongs to another instance")
		})
	}
}

func TestAGeneratedPasswordIsCopiedOrRestoredButNeverReplaced(t *testing.T) {
	s := newScene(t)
	_, login := s.child("Secret", "login", v1alpha1.DataHeld, "data: {password: b25l}")
	login.Generated = []engine.GeneratedKey{{Name: "password"}}
	s.plans("login Copy stays")
	s.old.problem = errors.New("it is down")
	s.rejects("first: Secret default/login")
	s.next.add("Secret", "login", restored, "data: {password: dHdv}")
	s.plans("login Found stays")
	s.old.problem = nil
	s.rejects("other generated values")
}

func TestTheClaimsOfTheOldHostAreNotMissedOnTheNewOne(t *testing.T) {
	s := newScene(t)
	row, _ := s.child("ConfigMap", "volume", v1alpha1.DataHeld, "")
	row.Volumes = []v1alpha1.VolumeClaim{{Namespace: "default", Name: "data-0", UID: "old"}}
	s.next.add("ConfigMap", "volume", restored, "")
	if rows := s.plans("volume Found stays").Resources; len(s.stored.Resources[0].Volumes) != 1 || rows[0].Volumes != nil {
		t.Errorf("got %+v", rows)
	}
}

func TestAllClaimsOfAStatefulSetHaveToBeRestored(t *testing.T) {
	s := newScene(t)
	set, _ := s.child("StatefulSet", "db", v1alpha1.DataHeld, "spec: {replicas: 2, ordinals: {start: 1}, volumeClaimTemplates: [{metadata: {name: data}}]}")
	set.APIVersion = "apps/v1"
	s.plans("db Unchecked stays")
	for _, name := range []string{"data-db-2", "data-db-3", "data-db-4"} { // it was scaled down
		s.old.add("PersistentVolumeClaim", name, "", "")
	}
	s.next.add("PersistentVolumeClaim", "data-db-2", restored, "")
	s.next.forbid("data-db-3")
	s.plans("db Create stays", "data-db-2 Found stays", "data-db-3 Unchecked stays", "data-db-4 Missing stays")
}

func TestAConnectionSecretHasToBeRestoredWithAllItsKeys(t *testing.T) {
	s := newScene(t)
	s.child("User", "admin", v1alpha1.DataHeld, "spec: {writeConnectionSecretToRef: {name: login}}")
	s.next.add("User", "admin", restored, "")
	s.plans("admin Found stays")
	s.old.add("Secret", "login", "", "data: {address: b25l, password: b25l}")
	s.next.add("Secret", "login", restored, "data: {address: dHdv}")
	s.plans("admin Found stays", "login Missing stays")
	s.next.add("Secret", "login", restored, "data: {address: dHdv, password: b25l}")
	s.plans("admin Found stays", "login Found stays")
	s.old.forbid("login")
	s.plans("admin Found stays", "login Unchecked stays")
}

func TestAJobDoesNotRunOnBothHosts(t *testing.T) {
	s := newScene(t)
	job, _ := s.child("Job", "load", v1alpha1.DataNone, "")
	job.RunHash = "hash"
	s.rejects("would run twice")
	job.RunResult = "Complete"
	s.plans("load Skip")
}

func TestAMoveBetweenTwoHostsOfOneClusterLeavesNothingToDelete(t *testing.T) {
	s := newScene(t)
	s.child("ConfigMap", "settings", v1alpha1.DataNone, "")
	s.next.add("ConfigMap", "settings", "uid: settings", "")
	if next := s.plans("settings Same stays"); next.Move != nil || next.Host != newHost {
		t.Errorf("got %+v", next)
	}
}

func TestAHeldInstanceMovesOnlyToItsNewerChildren(t *testing.T) {
	s := newScene(t)
	s.child("ConfigMap", "volume", v1alpha1.DataHeld, "")
	s.stored.Hold, s.stored.Counter = "token", 2
	mark := func(counter string) {
		s.next.add("ConfigMap", "volume", "annotations: {"+v1alpha1.AnnotationCounter+": "+counter+"}", "")
	}
	for _, counter := range []string{"instance/2/1", "another/3/1"} {
		mark(counter)
		s.rejects("held after a restore")
	}
	mark("instance/3/1")
	if hold := s.plans("volume Found stays").Hold; hold != "" {
		t.Errorf("the hold %q stays", hold)
	}
}

func TestAnInstanceThatTurnsBackListsWhatItHasLeft(t *testing.T) {
	s := newScene(t)
	s.child("ConfigMap", "volume", v1alpha1.DataHeld, "")
	s.stored.Move, s.stored.Resources = &v1alpha1.Move{From: newHost, Resources: s.stored.Resources}, nil
	s.request.Back = true
	if rows := s.plans().Resources; len(rows) != 1 || rows[0].UID != "volume" {
		t.Errorf("got %+v", rows)
	}
}

func TestAnInstanceThatIsLeftAloneOrStillMovingDoesNotMove(t *testing.T) {
	for why, change := range map[string]func(*scene){
		"it is being deleted": func(s *scene) { s.instance.SetDeletionTimestamp(new(metav1.Now())) },
		"it is paused":        func(s *scene) { v1alpha1.Annotate(s.instance, v1alpha1.AnnotationPaused, "true") },
		"it has not left":     func(s *scene) { s.stored.Move = &v1alpha1.Move{From: "absent"} },
		"spec.hosts.names":    func(s *scene) { s.Program.Hosts = []string{oldHost} },
		"it is an orphan": func(s *scene) {
			must(s.T, yaml.Unmarshal([]byte("{kind: Store, status: {conditions: [{type: Synced, reason: "+v1alpha1.ReasonOrphaned+"}]}}"), s.instance))
		},
		"its blueprint is paused": func(s *scene) {
			s.Catalog.Expect(s.key.Export, "stores")
			s.Catalog.Configure(s.key.Export, registry.Settings{Paused: true})
		},
	} {
		t.Run(why, func(t *testing.T) {
			s := newScene(t)
			s.child("ConfigMap", "settings", v1alpha1.DataNone, "")
			change(s)
			s.rejects(why)
		})
	}
}
