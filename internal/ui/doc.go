// Package ui draws the graphs of instances and blueprints. krop ui serves them on a local page that follows all changes, and krop
// tree -o html writes them to a file.
//
// The server asks kcp as the user. It writes only with Config.AllowWrites, and then only instances and bindings. The page gets objects
// and never credentials, and no values of Secrets. Whoever opens the page needs its address, which has a random token.
//
// The page's sources are in ui/. make ui builds dist/ from them.
package ui
