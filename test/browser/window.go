package browser

import (
	"context"
	"fmt"

	cdppage "github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"

	"go.opendefense.cloud/krop/test/poll"
)

// Resize gives the window another size.
func (p *Page) Resize(width, height int64) {
	p.t.Helper()
	p.must(chromedp.Do(p.ctx, chromedp.EmulateViewport(width, height)))
}

// Holds waits until an expression in JavaScript is true. It is for colours and places, which roles and names do not tell.
func (p *Page) Holds(what, expression string) {
	p.t.Helper()
	err := poll.Within(patience).Until(p.ctx, func() error {
		holds, err := chromedp.Run(p.ctx, chromedp.Evaluate[bool](expression))
		if err != nil {
			return err
		}
		return poll.Want(holds, "it is not true that "+what)
	})
	if err != nil {
		p.Screenshot("failure")
		p.t.Fatal(err)
	}
}

// IsGreen waits until the page shows something in green, or until it shows nothing in green.
func (p *Page) IsGreen(want bool) {
	p.t.Helper()
	const hasGreen = `[...document.querySelectorAll('.icon')].some((icon) => {
		const [red, green, blue] = getComputedStyle(icon).color.match(/\d+/g).map(Number)
		return green > red + 40 && green > blue + 40
	})`
	p.Holds(fmt.Sprintf("green is %t", want), fmt.Sprintf("%s === %t", hasGreen, want))
}

// Back presses the browser's button.
func (p *Page) Back() {
	p.t.Helper()
	// A question of the page would block a call that waits.
	_, err := chromedp.Run(p.ctx, chromedp.Evaluate[bool]("setTimeout(() => history.back()) > 0"))
	p.must(err)
}

// Answer does something that makes the page ask a question, and says yes or no.
func (p *Page) Answer(yes bool, do func()) {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.ctx, patience)
	defer cancel()
	questions := chromedp.Events(ctx, cdppage.JavascriptDialogOpening)
	do()
	for _, err := range questions {
		p.must(err)
		_, err = chromedp.Call(p.ctx, cdppage.HandleJavaScriptDialog, cdppage.HandleJavaScriptDialogParams{Accept: yes})
		p.must(err)
		return
	}
	p.t.Fatal("the page has asked nothing")
}
