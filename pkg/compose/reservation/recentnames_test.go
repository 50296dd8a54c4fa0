package reservation

import (
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/plane"
)

func TestRecentNamesAreFoundByNameUntilTheyExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		names := newRecentNames()
		for _, name := range []recentName{
			{"plain", "eu", "shop.a.org", false}, {"wild", "eu", "*.a.org", true}, {"other", "eu", "shop.b.org", false}, {"far", "us", "shop.a.org", false},
		} {
			names.add(name)
		}
		for subject, want := range map[string][]string{"shop.a.org": {"plain", "wild"}, "*.b.org": {"other"}, "blog.b.org": {}} {
			if got := sets.List(names.resembling("eu", hostName(subject))); !slices.Equal(got, want) {
				t.Errorf("%s resembles %v, want %v", subject, got, want)
			}
		}
		time.Sleep(recordMemory)
		if got := names.resembling("eu", hostName("shop.a.org")); got.Len() > 0 {
			t.Errorf("%v have not expired", got)
		}
	})
}

func TestANameThatMakesRoomOnlyEndsEarlierAbsences(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		earlier := absences{Recent: NewRecent(nil, nil), site: "eu"}
		later := absences{Recent: earlier.Recent, site: "us"}
		earlier.add(plane.Object{})
		for i := range maxRemembered {
			earlier.written.add(recentName{name: strconv.Itoa(i)})
		}
		time.Sleep(grace + time.Second)
		later.add(plane.Object{})
		if !earlier.has(plane.Object{}) {
			t.Error("an absence has ended although all names are known")
		}
		earlier.written.add(recentName{name: "one more"})
		if earlier.has(plane.Object{}) || !later.has(plane.Object{}) || len(earlier.written.byName) != maxRemembered {
			t.Errorf("the earlier absence counts: %t, the later: %t, with %d names", earlier.has(plane.Object{}), later.has(plane.Object{}), len(earlier.written.byName))
		}
	})
}
