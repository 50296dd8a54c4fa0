package production

import "slices"

// way is how a request comes to krop.
type way string

const (
	throughKCP way = "Through kcp"
	direct     way = "Directly to krop"
)

var ways = []way{throughKCP, direct}

// caller is who sends a request.
type caller string

const (
	consumer        caller = "the consumer"
	anotherConsumer caller = "another consumer"
	provider        caller = "the provider"
	anotherProvider caller = "another provider"
	shard           caller = "a shard"
	proxied         caller = "the consumer, named by a proxy"
	hostUser        caller = "a user of the host"
	anonymous       caller = "anonymous"
)

var callers = []caller{consumer, anotherConsumer, provider, anotherProvider, shard, proxied, hostUser, anonymous}

// object is what a request is about.
type object string

const (
	instance           object = "instances"
	status             object = "status of an instance"
	unknownSubresource object = "another subresource"
	unbound            object = "instances in a workspace without binding"
	wildcard           object = "instances in all workspaces"
	blueprint          object = "blueprints"
	revision           object = "revisions"
	// exportWildcard and exportInstance are asked for through the virtual workspace that kcp has for each export.
	exportWildcard object = "instances in all workspaces, through the export's virtual workspace"
	exportInstance object = "instances in one workspace, through the export's virtual workspace"
)

// objectsOf are those that the table of a way has.
func objectsOf(way way) []object {
	all := []object{instance, status, unknownSubresource, unbound, wildcard, blueprint, revision}
	if way == throughKCP {
		all = append(all, exportWildcard, exportInstance)
	}
	return all
}

// codes are the answers to: get; list and watch; create; update, patch and apply; delete and deletecollection.
type codes [columns]int

// row says how callers are answered. Of those that fit, the first one counts.
type row struct {
	who  []caller // everybody if empty
	what []object // everything if empty
	codes
	// says is a part of the message if the answer is 403, so that one reason isn't taken for another.
	says string
	// because is the reason, for people.
	because string
}

func (r row) fits(who caller, what object) bool {
	return (len(r.who) == 0 || slices.Contains(r.who, who)) && (len(r.what) == 0 || slices.Contains(r.what, what))
}

// Codes that many rows have.
var (
	everything = codes{200, 200, 201, 200, 200}
	onlyReads  = codes{200, 200, 405, 405, 405}
)

func always(code int) codes { return codes{code, code, code, code, code} }

// table is docs/reference/access.md.
var table = map[way][]row{
	throughKCP: {
		{nil, []object{wildcard}, always(403), "workspace access not permitted", "kcp lets no user read across workspaces"},
		{[]caller{anonymous, hostUser, proxied}, nil, always(401), "", "the caller has no certificate that kcp trusts"},
		{[]caller{consumer}, []object{instance}, everything, "", "the workspace is the consumer's"},
		{[]caller{consumer}, []object{status}, onlyReads, "", "only krop writes status"},
		{[]caller{consumer}, []object{unknownSubresource, unbound}, always(404), "", "there is no such API"},
		{[]caller{provider}, []object{blueprint}, everything, "", "the workspace is the provider's"},
		{[]caller{provider}, []object{revision}, onlyReads, "", "a revision never changes"},
		{[]caller{provider}, []object{exportInstance}, everything, "", "the export is the provider's"},
		{[]caller{provider}, []object{exportWildcard}, codes{404, 200, 404, 404, 404}, "", "the export is the provider's; only lists and watches can span workspaces"},
		{nil, nil, always(403), "access denied", "they have no role in the workspace"},
	},
	direct: {
		{[]caller{anonymous, hostUser}, nil, always(401), "", "the caller has no certificate that krop trusts"},
		{[]caller{shard}, []object{instance, blueprint}, everything, "", "the shard has authorized its user"},
		{[]caller{shard}, []object{status, revision}, onlyReads, "", "only krop writes status and revisions"},
		{[]caller{shard}, []object{unknownSubresource}, always(404), "", "there is no such API"},
		{[]caller{shard}, []object{unbound}, always(403), "has no binding", "after a 404, kcp's garbage collector would delete the instances' children"},
		{[]caller{shard}, []object{wildcard}, codes{405, 200, 405, 405, 405}, "", "only lists and watches can span workspaces"},
		{nil, []object{wildcard}, always(403), "only shards may read across logical clusters", "only shards may read across workspaces"},
		{[]caller{consumer, proxied}, []object{instance}, everything, "", "the workspace is the consumer's, and its binding accepts the claim on access reviews"},
		{[]caller{consumer, proxied}, []object{status}, onlyReads, "", "only krop writes status"},
		{[]caller{consumer, proxied}, []object{unknownSubresource}, always(404), "", "there is no such API"},
		{nil, []object{blueprint, revision}, always(403), "without going through kcp", "users reach them through kcp only"},
		{nil, nil, always(403), "without going through kcp", "a role, a binding or its claim is missing; the answer doesn't say which"},
	},
}
