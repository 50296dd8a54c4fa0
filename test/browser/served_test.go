package browser_test

import (
	"net/http"
	"testing"

	"go.opendefense.cloud/krop/test/browser"
)

const shops = "shop.example.org/v1/shops/default/"

func TestListsAndHeadersShowTheWorstThatIsTrue(t *testing.T) {
	t.Parallel()
	w := serveWorkspace(t)
	page := w.open(t, "blueprints")
	page.See("cell", "Rollout stopped 2 instances not ready")
	page.See("cell", "Rollout waiting")
	page.See("cell", "17")
	page.IsGreen(false)
	page.Screenshot("blueprints")

	page.Click("link", "stopped")
	page.Text("Rollout stopped: default/eu was ready, and has failed")
	page.Text("Workspace root:west")
	page.IsGreen(false)

	page.Click("link", "Operations")
	page.See("cell", "Overdue")
	page.IsGreen(false)
	page.Click("link", "backup")
	page.Text("Overdue: the run for Monday has not started")
	page.IsGreen(false)

	page.Click("link", "Instances")
	page.See("button", "1 Not ready")
	page.See("button", "1 DELETING")
	page.See("cell", "the last backup has failed")
	page.Screenshot("instances")
	for name, text := range map[string]string{"keyless": "Not ready", "nightly": "RunsFailing: the last backup", "closing": "DELETING"} {
		page.Go(w.address + "#/instance/" + shops + name)
		page.See("heading", name)
		page.Text(text)
		page.IsGreen(false)
		if name == "closing" {
			page.Gone("link", "Edit")
		}
	}
}

func TestABlueprintShowsItsStages(t *testing.T) {
	t.Parallel()
	page := serveWorkspace(t).open(t, "blueprint/staged")
	page.Text("Rollout waiting: stage production needs approval")
	page.See("cell", "root:east:staging, root:west:staging Has completed revision 2")
	page.See("cell", "Needs approval")
	page.See("cell", "23")
	page.See("cell", "0") // of the revision, although kcp has no list without a binding
	page.Screenshot("stages")

	page.Click("link", "Blueprints")
	page.Click("link", "stopped")
	page.See("heading", "Revisions")
	page.Gone("heading", "Stages")
}

func TestFiltersFindWhatIsNotReadyAndSurviveBack(t *testing.T) {
	t.Parallel()
	w := serveWorkspace(t)
	page := w.open(t, "instances")
	page.See("link", "fine")
	page.Click("searchbox", "Filter")
	page.Type("not ready ")
	page.Gone("link", "fine")
	page.Click("link", "keyless")
	page.See("heading", "Shop keyless")
	page.Back()
	page.See("link", "keyless")
	page.Gone("link", "fine")

	page.Go(w.address + "#/blueprint/stopped")
	page.Text("default/us")
	page.Click("searchbox", "Filter")
	page.Type("root:east ")
	page.Gone("StaticText", "default/us")
	page.Text("default/eu")
}

func TestThePageFitsItsWindow(t *testing.T) {
	t.Parallel()
	w := serveWorkspace(t)
	page := w.open(t, "blueprints")
	page.Resize(1280, 800)
	page.Click("link", "stopped")
	page.See("button", "fifth")
	page.Holds("all cards are on the canvas", `[...document.querySelectorAll('.card')].every((card) => {
		const [inner, outer] = [card, document.querySelector('.canvas')].map((each) => each.getBoundingClientRect())
		return inner.left >= outer.left && inner.right <= outer.right && inner.top >= outer.top && inner.bottom <= outer.bottom
	})`)
	page.Screenshot("chain")

	page.Resize(375, 700)
	page.Go(w.address + "#/blueprints")
	page.See("cell", "Rollout stopped")
	page.Screenshot("narrow-blueprints")
	page.Go(w.address + "#/instances")
	page.See("cell", "the last backup has failed")
	page.Holds("the cause has room", `document.querySelector('td.why').offsetWidth > 250`)
	page.Screenshot("narrow-instances")
}

func TestTheButtonChangesTheColours(t *testing.T) {
	t.Parallel()
	const red = `Number(getComputedStyle(document.documentElement).backgroundColor.match(/\d+/)[0])`
	page := open(t, orders())
	page.Click("button", "Dark colours")
	page.Holds("the page is dark", red+" < 50")
	page.Click("button", "Light colours")
	page.Holds("the page is light", red+" > 200")
}

func TestThePageSaysWhatItCannotShow(t *testing.T) {
	t.Parallel()
	w := serveWorkspace(t)
	w.refusal.Store(http.StatusForbidden)
	page := w.open(t, "blueprint/100%")
	page.Text("you have no access to it")
	w.refusal.Store(http.StatusServiceUnavailable)
	page.Text("The server is not available.")
	w.refusal.Store(0)
	page.Text(`blueprint "100%" does not exist`)
}

func TestNothingStaysGreenWhenKropUIHasEnded(t *testing.T) {
	t.Parallel()
	w := serveWorkspace(t)
	page := w.open(t, "instances")
	page.IsGreen(true)
	w.stopUI()
	page.Text("Not updated since")
	page.Text("No connection to krop ui")
	page.See("link", "fine")
	page.IsGreen(false)
}

func TestAWriteWithoutAnAnswerIsNeitherSavedNorRejected(t *testing.T) {
	t.Parallel()
	w := serveWorkspace(t)
	w.losesAnswers.Store(true)
	page := w.open(t, "order/shop.example.org/shops")
	page.Fill("name", "new"+browser.Enter)
	page.Text("This may or may not have been saved.")
	page.Gone("StaticText", "Not saved")
	page.Gone("StaticText", "Rejected")
}

func TestThePageAsksBeforeAFormIsLost(t *testing.T) {
	t.Parallel()
	page := serveWorkspace(t).open(t, "catalog")
	page.Click("link", "Order Shop")
	page.Text("Preview")
	page.Back() // nothing is lost yet
	page.Click("link", "Order Shop")
	page.Fill("owner", "somebody")
	page.Answer(false, page.Back)
	page.Text(" somebody") // in the YAML
	page.Holds("the address is the form's", `location.hash.startsWith('#/order/')`)
	page.Answer(true, page.Back)
	page.See("heading", "Catalogue")
}
