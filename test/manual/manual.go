// Package manual reads the code blocks of the manual, for tests that run what a page shows.
package manual

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"go.opendefense.cloud/krop/test/testbed/process"
)

// Page is a Markdown file of the checkout.
type Page struct {
	// Path is relative to the checkout.
	Path string
	Text string
}

// Block is fenced code.
type Block struct {
	Language string
	// Text has neither the fences nor their indentation. Each line ends with a newline.
	Text string
	// Heading is the last one above the block, without its number signs.
	Heading string
	// Before is the prose since the previous block. It is empty if the block directly follows that one, as output does.
	Before string
	// Line is that of the opening fence, counted from 1.
	Line int
}

// Read takes a path that is relative to the checkout, such as docs/concepts.md.
func Read(path string) (Page, error) {
	checkout, err := process.Checkout()
	if err != nil {
		return Page{}, err
	}
	text, err := os.ReadFile(filepath.Join(checkout, path))
	return Page{Path: path, Text: string(text)}, err
}

// Blocks returns the page's blocks in their order.
func (p Page) Blocks() (blocks []Block) {
	var block Block
	var indent string
	for i, line := range strings.Split(p.Text, "\n") {
		prefix, language, found := strings.Cut(line, "```")
		isFence, inside := found && strings.TrimSpace(prefix) == "", block.Line > 0
		switch {
		case isFence && inside:
			blocks = append(blocks, block)
			block = Block{Heading: block.Heading}
		case isFence:
			indent, block.Language, block.Line, block.Before = prefix, language, i+1, strings.TrimSpace(block.Before)
		case inside:
			block.Text += strings.TrimPrefix(line, indent) + "\n"
		default:
			block.Before += line + "\n"
			if strings.HasPrefix(line, "#") {
				block.Heading = strings.TrimLeft(line, "# ")
			}
		}
	}
	return blocks
}

// Find returns the text of the first block in that language that contains part.
func (p Page) Find(language, part string) (string, error) {
	for _, block := range p.Blocks() {
		if block.Language == language && strings.Contains(block.Text, part) {
			return block.Text, nil
		}
	}
	return "", fmt.Errorf("%s has no block of %s with %q", p.Path, language, part)
}
