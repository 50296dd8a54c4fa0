// Package browser lets tests look at pages as people do: in a real Chromium, by roles and names. hack/chromium.sh installs it.
package browser

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/accessibility"
	"github.com/chromedp/cdproto/dom"
	cdppage "github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"go.opendefense.cloud/krop/test/poll"
)

const (
	// patience is for a machine that runs other tests too.
	patience = time.Minute
)

// Keys for Type that are no letters.
const (
	Tab        = kb.Tab
	Enter      = kb.Enter
	Escape     = kb.Escape
	ArrowRight = kb.ArrowRight
)

// Page is a page in a window of its own browser.
type Page struct {
	t   *testing.T
	ctx context.Context
}

// Open opens an address in a new browser, which ends with the test.
func Open(t *testing.T, url string) *Page {
	t.Helper()
	path, err := exec.LookPath("chromium")
	if err != nil {
		t.Fatal("this test needs chromium on the PATH; hack/chromium.sh installs it")
	}
	options := []chromedp.ExecAllocatorOption{
		chromedp.ExecPath(path), chromedp.UserDataDir(t.TempDir()), chromedp.Headless, chromedp.DisableGPU, chromedp.NoFirstRun,
		chromedp.Flag("window-size", "1400,900"),
	}
	for _, flag := range []string{"disable-quic", "disable-background-networking", "disable-component-update", "disable-sync"} {
		options = append(options, chromedp.Flag(flag, true))
	}
	if os.Geteuid() == 0 {
		options = append(options, chromedp.NoSandbox) // Chromium's sandbox doesn't work for root
	}
	ctx, stop := chromedp.NewExecAllocator(context.Background(), options...) // the test's context ends before its clean-up
	t.Cleanup(stop)
	ctx, leave := chromedp.NewContext(ctx)
	t.Cleanup(leave)
	page := &Page{t: t, ctx: ctx}
	page.Go(url)
	return page
}

// Go opens another address.
func (p *Page) Go(url string) {
	p.t.Helper()
	p.must(chromedp.Do(p.ctx, chromedp.Navigate(url)))
}

func (p *Page) must(err error) {
	p.t.Helper()
	if err != nil {
		p.t.Fatal(err)
	}
}

// See waits until the page has something of a role whose name contains a text.
func (p *Page) See(role, name string) {
	p.t.Helper()
	p.find(role, name)
}

// Gone waits until the page has no such thing any more.
func (p *Page) Gone(role, name string) {
	p.t.Helper()
	p.until(fmt.Sprintf("%s %q is still there", role, name), func(all []*accessibility.Node) bool { return first(all, role, name) == nil })
}

// Text waits until the page shows a text.
func (p *Page) Text(text string) {
	p.t.Helper()
	p.See("StaticText", text)
}

// Described waits until a screen reader would read a text with something, such as the error of a field.
func (p *Page) Described(role, name, description string) {
	p.t.Helper()
	p.until(fmt.Sprintf("%s %q is not described by %q", role, name, description), func(all []*accessibility.Node) bool {
		found := first(all, role, name)
		return found != nil && strings.Contains(text(found.Description), description)
	})
}

// Screenshot writes NAME.png into the folder $KROP_SCREENSHOTS, if that is set.
func (p *Page) Screenshot(name string) {
	p.t.Helper()
	if folder := os.Getenv("KROP_SCREENSHOTS"); folder != "" {
		image, err := chromedp.Call(p.ctx, cdppage.CaptureScreenshot, cdppage.CaptureScreenshotParams{})
		p.must(err)
		p.must(os.WriteFile(filepath.Join(folder, name+".png"), image.Data, 0o644))
	}
}

// Click clicks in the middle of something, as a mouse does.
func (p *Page) Click(role, name string) {
	p.t.Helper()
	of := p.find(role, name).BackendDOMNodeID
	_, err := chromedp.Call(p.ctx, dom.ScrollIntoViewIfNeeded, dom.ScrollIntoViewIfNeededParams{BackendNodeID: of})
	p.must(err)
	shape, err := chromedp.Call(p.ctx, dom.GetContentQuads, dom.GetContentQuadsParams{BackendNodeID: of})
	p.must(err)
	if len(shape.Quads) == 0 {
		p.t.Fatalf("%s %q has no place on the page", role, name)
	}
	corners := shape.Quads[0] // x and y of each
	p.must(chromedp.Do(p.ctx, chromedp.MouseClickXY((corners[0]+corners[4])/2, (corners[1]+corners[5])/2)))
}

// Type presses keys.
func (p *Page) Type(keys string) {
	p.t.Helper()
	p.must(chromedp.Do(p.ctx, chromedp.KeyEvent(keys)))
}

func (p *Page) find(role, name string) (found *accessibility.Node) {
	p.t.Helper()
	p.until(fmt.Sprintf("there is no %s %q", role, name), func(all []*accessibility.Node) bool {
		found = first(all, role, name)
		return found != nil
	})
	return found
}

// until looks at the page until it is as wanted. A test that fails says what was there.
func (p *Page) until(otherwise string, wanted func([]*accessibility.Node) bool) {
	p.t.Helper()
	var nodes []*accessibility.Node
	err := poll.Within(patience).Until(p.ctx, func() error {
		tree, err := chromedp.Call(p.ctx, accessibility.GetFullAXTree, accessibility.GetFullAXTreeParams{})
		p.must(err)
		nodes = tree.Nodes
		return poll.Want(wanted(nodes), otherwise)
	})
	if err != nil {
		p.Screenshot("failure")
		p.t.Fatalf("%v. The page has:\n%s", err, describe(nodes))
	}
}

func first(all []*accessibility.Node, role, name string) *accessibility.Node {
	for _, node := range all {
		if !node.Ignored && text(node.Role) == role && strings.Contains(text(node.Name), name) {
			return node
		}
	}
	return nil
}

func text(value *accessibility.Value) string {
	var out string
	if value == nil || json.Unmarshal(value.Value, &out) != nil {
		return ""
	}
	return out
}

func describe(all []*accessibility.Node) string {
	var out strings.Builder
	for _, node := range all {
		if name := text(node.Name); !node.Ignored && name != "" {
			fmt.Fprintf(&out, "%s %q\n", text(node.Role), name)
		}
	}
	return out.String()
}
