package packages

import (
	"slices"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
)

// backupClaimOf is the claim that krop can write at --backup-dir, or empty.
func backupClaimOf(t *testing.T, chart rendered) string {
	t.Helper()
	pod := podsOf(t, chart)[0].Spec
	for _, volume := range pod.Volumes {
		for _, mount := range pod.Containers[0].VolumeMounts {
			if mount.Name == volume.Name && !mount.ReadOnly && slices.Contains(pod.Containers[0].Args, "--backup-dir="+mount.MountPath) {
				return volume.PersistentVolumeClaim.ClaimName
			}
		}
	}
	return ""
}

func TestBackupsGoToASecondVolume(t *testing.T) {
	for _, c := range []struct {
		example string
		changes values
		claim   string
		created int
	}{
		{"one-replica", nil, "", 1},
		{"one-replica", values{"backup": nil}, "", 1}, // as with --reuse-values of an earlier chart
		{"one-replica", values{"backup.enabled": true}, "krop-backups", 2},
		{"one-replica", values{"backup.enabled": true, "maintenance": true}, "krop-backups", 2},
		{"replicas", values{"backup.enabled": true, "backup.volume.existingClaim": "shared"}, "shared", 0},
	} {
		chart := mustRender(t, with(t, c.example, c.changes))
		claim, created := backupClaimOf(t, chart), len(all[corev1.PersistentVolumeClaim](t, chart, "PersistentVolumeClaim"))
		if claim != c.claim || created != c.created {
			t.Errorf("%v: backups go to %q with %d new claims, want %q and %d", c.changes, claim, created, c.claim, c.created)
		}
	}
}

func TestBackupsSurviveUninstalling(t *testing.T) {
	chart := mustRender(t, with(t, "one-replica", values{"backup.enabled": true}))
	claims := all[corev1.PersistentVolumeClaim](t, chart, "PersistentVolumeClaim")
	claim := claims[slices.IndexFunc(claims, func(claim corev1.PersistentVolumeClaim) bool { return claim.Name == backupClaimOf(t, chart) })]
	if claim.Annotations["helm.sh/resource-policy"] != "keep" {
		t.Errorf("Helm would delete a claim with the annotations %v", claim.Annotations)
	}
	ofKrop := labels.SelectorFromSet(all[appsv1.Deployment](t, chart, "Deployment")[0].Spec.Selector.MatchLabels)
	if ofKrop.Matches(labels.Set(claim.Labels)) {
		t.Errorf("the manual deletes the data volume by %s, which selects the backups too", ofKrop)
	}
}
