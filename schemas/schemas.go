// Package schemas has the JSON Schemas by which editors check and complete krop's files.
package schemas

import _ "embed" // for the schemas

// Blueprint is the schema of a ResourceGraphDefinition.
//
//go:embed blueprint.json
var Blueprint string
