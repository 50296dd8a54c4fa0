package budget

// The answers.
const (
	Invalid  = "422"
	TooLarge = "413"
	Busy     = "429"
	Slow     = "408"
)

// The size of a blueprint. Together these bounds limit compiling it to some seconds.
var (
	Resources = define(Bound{Name: "max-resources", Of: "resources of the blueprint", Default: 300, Answer: Invalid,
		Why: "kro's largest examples have about 30; ten times that still compile in well under a second"})
	Expressions = define(Bound{Name: "max-expressions", Of: "expressions of the blueprint", Default: 5000, Answer: Invalid,
		Why: "compiling takes about 50 µs each, and kro's largest examples have 200"})
	ExpressionBytes = define(Bound{Name: "max-expression-bytes", Of: "length of an expression", Unit: "bytes", Default: 8 << 10, Answer: Invalid,
		Why: "a long expression is parsed, checked and printed several times over; people write a few hundred bytes"})
	BlueprintBytes = define(Bound{Name: "max-blueprint-bytes", Of: "size of the blueprint", Unit: "bytes", Default: 512 << 10, Most: 1 << 20, Answer: TooLarge,
		Why: "it is stored with its status in one object of etcd, and compiled as a whole; 300 resources of 1.7 KiB each"})
	Dimensions = define(Bound{Name: "max-foreach-axes", Of: "axes of a forEach", Default: 10, Answer: Invalid,
		Why: "kro's own limit"})
	SchemaFields = define(Bound{Name: "max-schema-fields", Of: "fields of the published kind, with custom types expanded", Default: 5000, Answer: Invalid,
		Why: "at some 200 bytes each, this is the megabyte that an APIResourceSchema can be in kcp's storage"})
	SchemaBytes = define(Bound{Name: "maxSchemaBytes", Fixed: true, Of: "size of the published kind's schema, with custom types expanded", Unit: "bytes", Default: 1 << 20, Answer: Invalid,
		Why: "the same for long enums, defaults and descriptions of a type that many fields have"})
	SchemaRules = define(Bound{Name: "maxSchemaRules", Fixed: true, Of: "validation rules of the published kind, with custom types expanded; a long rule counts once per 256 bytes", Default: 500, Answer: Invalid,
		Why: "compiling one takes some milliseconds"})
	KindFields = define(Bound{Name: "max-kind-fields", Of: "fields of the schema of a child's kind", Default: 50_000, Answer: Invalid,
		Why: "a Pod has some 3,000, the largest custom resources in use some 20,000; each is about a kilobyte of memory while it is used"})
	DocumentBytes = define(Bound{Name: "max-openapi-bytes", Of: "size of the OpenAPI document of a child's group and version", Unit: "bytes", Default: 16 << 20, Answer: Invalid,
		Why: "read and parsed as a whole, which takes some ten times as much memory; that of Kubernetes' apps/v1 is 1 MiB"})
	Blueprints = define(Bound{Name: "max-blueprints", Of: "blueprints of the workspace", Default: 100, Answer: Invalid,
		Why: "each takes memory for the compiled program with the types of its children's kinds, a watch cache, and watches"})
	Hosts = define(Bound{Name: "max-hosts", Of: "Hosts of the workspace", Default: 32, Answer: Invalid,
		Why: "each takes a connection, watches, and a probe every few seconds"})
)

// Compiling.
var (
	CompileSeconds = define(Bound{Name: "compile-seconds", Of: "time to compile the blueprint", Unit: "seconds", Default: 15, Most: 28, Answer: Invalid,
		Why: "it is done within the request, which the server gives 34 seconds; reading the workspace's kinds is part of it"})
	CompilesWaiting = define(Bound{Name: "max-compiles-waiting", Of: "blueprints of the workspace that wait for being compiled", Default: 20, Answer: Busy,
		Why: "kubectl apply sends the blueprints of a folder one after the other; workspaces take turns"})
)
