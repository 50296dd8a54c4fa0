package ui

import (
	"bytes"
	"crypto/sha256"
	"embed"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"

	"go.opendefense.cloud/krop/internal/client/graph"
	"go.opendefense.cloud/krop/pkg/message/reasons"
)

// bundle is what make ui builds from the sources in ui/.
//
//go:embed dist/index.html dist/app.js dist/form.js dist/app.css dist/LICENSES.md
var bundle embed.FS

// dist has the bundle's files by name.
var dist = func() fs.FS {
	files, err := fs.Sub(bundle, "dist")
	if err != nil {
		panic(err) // the name is a constant
	}
	return files
}()

// The files of the bundle.
const (
	pageFile     = "index.html"
	scriptFile   = "app.js"
	styleFile    = "app.css"
	licencesFile = "LICENSES.md"
)

// What the bundle's page has where something else is put in.
var (
	insideMark = []byte(`<script type="application/json" id="inside">{}</script>`)
	scriptMark = []byte(`<script type="module" crossorigin src="./app.js"></script>`)
	styleMark  = []byte(`<link rel="stylesheet" crossorigin href="./app.css">`)
)

// policy lets the page load its own files and ask its own server, and nothing else.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"

// inside is what the page finds in itself.
type inside struct {
	// Graph is what an exported page shows.
	Graph *explained `json:"graph,omitempty"`
	// Workspace says where a served page looks.
	Workspace string `json:"workspace,omitempty"`
	// Blueprints says whether there may be blueprints in the workspace.
	Blueprints bool `json:"blueprints,omitempty"`
	// Operations says the same of operations, which an older krop doesn't serve.
	Operations bool `json:"operations,omitempty"`
	// Catalog says that the page begins with the catalogue.
	Catalog bool `json:"catalog,omitempty"`
	// Writes says whether the user can bind, order and edit.
	Writes bool `json:"writes,omitempty"`
	// Problem says why the workspace can't be read.
	Problem *problem `json:"problem,omitempty"`
	// Reasons are those that say more than a state. page sets them.
	Reasons map[string]shownReason `json:"reasons,omitempty"`
}

// shownReason is what a card says of a reason.
type shownReason struct {
	Phrase string `json:"phrase"`
	// Alone says that the phrase replaces the state, and what the node waits for.
	Alone bool `json:"alone,omitempty"`
	// Fault says that the node needs attention, whatever its state.
	Fault bool `json:"fault,omitempty"`
}

func shownReasons() map[string]shownReason {
	shown := map[string]shownReason{}
	for reason, entry := range reasons.All() {
		if entry.Class != reasons.Plain && entry.Class != reasons.Passing {
			isFault := entry.Class == reasons.PodFault
			shown[reason] = shownReason{Phrase: entry.Phrase, Alone: isFault || entry.Class == reasons.Pipeline, Fault: isFault}
		}
	}
	return shown
}

// explained is a graph, with why the instance is not ready, as krop why says it.
type explained struct {
	*graph.Graph
	// Instance takes the place of the graph's.
	Instance shownInstance `json:"instance"`
	Cause    string        `json:"cause,omitempty"`
	Advice   *graph.Advice `json:"advice,omitempty"`
	Overview *overview     `json:"overview,omitempty"`
}

func explain(g *graph.Graph, exportOf func(graph.Instance) string) *explained {
	why := g.Explain(graph.Commands{Krop: "krop", ExportOf: exportOf})
	steps := make([]string, 0, len(why.Path))
	for _, step := range why.Path {
		steps = append(steps, step.Message)
	}
	return &explained{Graph: g, Instance: shownInstance{Instance: g.Instance}, Cause: strings.Join(steps, ": "), Advice: why.Advice}
}

// unknownExport is for pages that have no server to ask.
func unknownExport(graph.Instance) string { return "" }

// page is the bundle's page with data in it.
func page(data inside) ([]byte, error) {
	data.Reasons = shownReasons()
	encoded, err := json.Marshal(data) // escapes <, > and &, so that nothing in it can end the script
	if err != nil {
		return nil, fmt.Errorf("the page's data: %w", err)
	}
	empty, err := fs.ReadFile(dist, pageFile)
	if err != nil {
		return nil, err
	}
	return replace(empty, insideMark, []byte(`<script type="application/json" id="inside">`), encoded, []byte(`</script>`))
}

// replace puts parts in the place of a mark.
func replace(text, mark []byte, parts ...[]byte) ([]byte, error) {
	before, after, found := bytes.Cut(text, mark)
	if !found {
		return nil, errors.New("the bundle's page has changed: " + string(mark) + " is missing")
	}
	return bytes.Join([][]byte{before, bytes.Join(parts, nil), after}, nil), nil
}

// WriteHTML writes a page that shows a graph. It is one file, which needs no server and asks none.
func WriteHTML(w io.Writer, g *graph.Graph) error {
	text, err := page(inside{Graph: explain(g, unknownExport)})
	if err != nil {
		return err
	}
	var files [3][]byte
	for i, name := range []string{scriptFile, styleFile, licencesFile} {
		if files[i], err = fs.ReadFile(dist, name); err != nil {
			return err
		}
	}
	script, style, licences := files[0], files[1], files[2]
	policy := fmt.Sprintf(`<meta http-equiv="Content-Security-Policy" content="default-src 'none'; script-src %s; style-src %s; img-src data:">`, hash(script), hash(style))
	// The script is a module, and so runs when the page is there.
	if text, err = replace(text, scriptMark, []byte(policy), []byte("\n<script type=\"module\">"), script, []byte(`</script>`)); err != nil {
		return err
	}
	if text, err = replace(text, styleMark, []byte(`<style>`), style, []byte("</style>\n<!--\n"), licences, []byte(`-->`)); err != nil {
		return err
	}
	_, err = w.Write(text)
	return err
}

// hash names a text in a Content-Security-Policy.
func hash(text []byte) string {
	sum := sha256.Sum256(text)
	return "'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) + "'"
}
