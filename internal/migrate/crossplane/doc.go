// Package crossplane turns Crossplane's CompositeResourceDefinitions and Compositions into blueprints, for krop import. It reads no
// files and calls no function. Whatever it cannot carry over becomes a Note.
package crossplane
