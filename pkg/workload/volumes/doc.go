// Package volumes follows the volume claims that a StatefulSet makes from its templates. They are no children: they have no marks and no
// rows of their own, and nothing watches them.
//
// A pass lists them when the planned size exceeds the live template's, or when the StatefulSet was written or is not ready. Passes poll
// while a resize is under way. No size is stored: a write plans the earlier spec to see whether it has changed one, and the field manager
// krop-resize tells krop's requests from those of others.
package volumes
