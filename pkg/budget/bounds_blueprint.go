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
	Resources = define(Bound{Name: "max-resources", Of: "the number of resources in the blueprint", Default: 300, Answer: Invalid,
		advice: "Split the blueprint",
		Why:    "kro's largest examples have about 30, and ten times as many still compile in under a second"})
	Expressions = define(Bound{Name: "max-expressions", Of: "the number of expressions in the blueprint", Default: 5000, Answer: Invalid,
		advice: "Split the blueprint",
		Why:    "each takes about 50 µs to compile, and kro's largest examples have 200"})
	ExpressionBytes = define(Bound{Name: "max-expression-bytes", Of: "the length of the expression", Unit: "bytes", Default: 8 << 10, Answer: Invalid,
		advice: "Shorten it",
		Why:    "an expression is parsed, checked and printed several times, and most have a few hundred bytes"})
	BlueprintBytes = define(Bound{Name: "max-blueprint-bytes", Of: "the size of the blueprint", Unit: "bytes", Default: 512 << 10, Most: 1 << 20, Answer: TooLarge,
		advice: "Split the blueprint",
		Why:    "a blueprint is compiled as a whole, and stored with its status as one object in etcd"})
	Dimensions = define(Bound{Name: "max-foreach-axes", Of: "the number of variables in the forEach", Default: 10, Answer: Invalid,
		advice: "Use fewer variables",
		Why:    "kro has the same limit"})
	SchemaFields = define(Bound{Name: "max-schema-fields", Of: "the number of fields in the published schema", Default: 5000, Answer: Invalid,
		advice: "Use fewer fields and custom types",
		Why:    "kcp stores about 1 MiB for a schema, and a field takes about 200 bytes. A custom type counts each time that it is used"})
	SchemaBytes = define(Bound{Name: "maxSchemaBytes", Fixed: true, Of: "the size of the published schema", Unit: "bytes", Default: 1 << 20, Answer: Invalid,
		advice: "Shorten enums, defaults and descriptions, above all in custom types",
		Why:    "kcp stores about 1 MiB for a schema. A custom type counts each time that it is used"})
	SchemaRules = define(Bound{Name: "maxSchemaRules", Fixed: true, Of: "the number of validation rules in the published schema", Default: 500, Answer: Invalid,
		advice: "Use fewer or shorter rules, above all in custom types",
		Why:    "each takes milliseconds to compile. A rule counts once for every 256 bytes, and for each use of its custom type"})
	KindFields = define(Bound{Name: "max-kind-fields", Of: "the number of fields in the schema of the child's kind", Default: 50_000, Answer: Invalid,
		advice: "Use a kind with a smaller schema",
		Why:    "each takes about 1 KiB of memory. A Pod has about 3,000, and the largest custom resources about 20,000"})
	DocumentBytes = define(Bound{Name: "max-openapi-bytes", Of: "the size of the OpenAPI document for the child's API group", Unit: "bytes", Default: 16 << 20, Answer: Invalid,
		advice: "Remove unused kinds from that group",
		Why:    "parsing takes about ten times as much memory. The document of apps/v1 has 1 MiB"})
	Blueprints = define(Bound{Name: "max-blueprints", Of: "the number of blueprints in the workspace", Default: 100, Answer: Invalid,
		advice: "Use another workspace",
		Why:    "each needs memory for its compiled program, a cache and watches"})
	Hosts = define(Bound{Name: "max-hosts", Of: "the number of Hosts in the workspace", Default: 32, Answer: Invalid,
		advice: "Delete an unused Host",
		Why:    "each takes a connection, watches, and a probe every few seconds"})
)

// Compiling.
var (
	CompileSeconds = define(Bound{Name: "compile-seconds", Of: "the time to compile the blueprint", Unit: "seconds", Default: 15, Most: 28, Answer: Invalid,
		advice: "Split the blueprint",
		Why:    "reading the workspace's kinds and compiling are part of a request, which has 34 seconds"})
	CompilesWaiting = define(Bound{Name: "max-compiles-waiting", Of: "the number of the workspace's blueprints that wait to be compiled", Default: 20, Answer: Busy,
		advice: tryLater,
		Why:    "kubectl applies the blueprints of a folder one after the other, so few have to wait"})
)
