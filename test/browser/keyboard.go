package browser

import (
	"slices"

	"github.com/chromedp/cdproto/accessibility"
	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// maxTabs is more than any page of the tests has stops.
const maxTabs = 100

// TabTo presses Tab until something has the focus.
func (p *Page) TabTo(role, name string) {
	p.t.Helper()
	for range maxTabs {
		if isFocused(p.find(role, name)) {
			return
		}
		p.Type(Tab)
	}
	p.t.Fatalf("Tab does not reach %s %q", role, name)
}

// Focused waits until something has the focus.
func (p *Page) Focused(role, name string) {
	p.t.Helper()
	p.until(name+" does not have the focus", func(all []*accessibility.Node) bool {
		return first(slices.DeleteFunc(slices.Clone(all), func(node *accessibility.Node) bool { return !isFocused(node) }), role, name) != nil
	})
}

func isFocused(node *accessibility.Node) bool {
	return slices.ContainsFunc(node.Properties, func(property *accessibility.Property) bool {
		return property.Name == "focused" && string(property.Value.Value) == "true"
	})
}

// Press activates a link or a button with the keyboard.
func (p *Page) Press(role, name string) {
	p.t.Helper()
	p.TabTo(role, name)
	p.Type(Enter)
}

// Fill replaces the text of a field with the keyboard.
func (p *Page) Fill(name, value string) {
	p.t.Helper()
	p.TabTo("textbox", name)
	_, err := chromedp.Call(p.ctx, input.DispatchKeyEvent, input.DispatchKeyEventParams{Type: "keyDown", Commands: []string{"selectAll"}})
	p.must(err)
	p.Type(kb.Backspace + value)
}
