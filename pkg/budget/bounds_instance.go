package budget

// The cost of expressions. A unit is a call, or ten bytes or one element that a call reads: a few tenths of a microsecond.
var (
	ExpressionCost = define(Bound{Name: "max-expression-cost", Of: "the cost of the expression", Unit: "units", Default: 1_000_000, Answer: Invalid,
		advice: "Give it shorter lists and strings",
		Why:    "it takes a few tenths of a second of one core. A unit is one call, or ten bytes that a call reads"})
	PlanCost = define(Bound{Name: "max-plan-cost", Of: "the cost of all expressions of the instance", Unit: "units", Default: 10_000_000, Answer: Invalid,
		advice: "Give them shorter lists and strings",
		Why:    "it takes a few seconds of one core, and allows for ten expressions at their own limit"})
	ValueBytes = define(Bound{Name: "maxValue", Fixed: true, Of: "the size of a value in the expression", Unit: "bytes", Default: 4 << 20, Answer: Invalid,
		advice: "Give it shorter lists and strings",
		Why:    "no object in etcd is that large"})
	PatternStates = define(Bound{Name: "maxPatternStates", Fixed: true, Of: "the number of states in the regular expressions", Default: 10_000, Answer: Invalid,
		advice: "Use simpler patterns with lower repeat counts",
		Why:    "each takes about 200 bytes, and can cost a step for every character. All patterns of a schema count together"})
	PatternSteps = define(Bound{Name: "maxPatternSteps", Fixed: true, Of: "the number of steps to match the schema's regular expressions", Default: 50_000_000, Answer: Invalid,
		advice: "Use shorter values, or ask the provider for simpler patterns",
		Why:    "it takes about a second of one core, and a match cannot be interrupted. There is a step for each state and character"})
	ValidationSeconds = define(Bound{Name: "validationTime", Fixed: true, Of: "the time to validate the instance", Unit: "seconds", Default: 5, Answer: Invalid,
		advice: "Use shorter lists and strings, or ask the provider for simpler rules",
		Why:    "it stops rules whose cost Kubernetes underestimates"})
	PlanSeconds = define(Bound{Name: "planTime", Fixed: true, Of: "the time to evaluate all expressions of the instance", Unit: "seconds", Default: 5, Answer: Invalid,
		advice: "Give them shorter lists and strings",
		Why:    "it stops expressions whose cost is underestimated. A write evaluates them several times"})
)

// The size of an instance and its children.
var (
	ForEachItems = define(Bound{Name: "max-foreach-items", Of: "the number of objects of the forEach", Default: 1000, Answer: Invalid,
		advice: "Ask for fewer objects",
		Why:    "kro has the same limit"})
	SelectedObjects = define(Bound{Name: "max-selected-objects", Of: "the number of objects that the externalRef selects", Default: 1000, Answer: Invalid,
		advice: "Let the selector match fewer objects",
		Why:    "a forEach can create as many"})
	SelectedBytes = define(Bound{Name: "maxSelectedBytes", Fixed: true, Of: "the size of the objects that the externalRef selects", Unit: "bytes", Default: 8 << 20, Answer: Invalid,
		advice: "Let the selector match fewer objects",
		Why:    "it holds 1,000 objects of 8 KiB, which take about ten times as much memory"})
	Children = define(Bound{Name: "max-children", Of: "the number of children of the instance", Default: 1500, Answer: Invalid,
		advice: "Split it into several instances",
		Why:    "the instance's status lists them all, at about 350 bytes each"})
	InventoryBytes = define(Bound{Name: "maxInventoryBytes", Fixed: true, Of: "the size of the instance's list of children", Unit: "bytes", Default: 512 << 10, Answer: Invalid,
		advice: "Split it into several instances",
		Why:    "the list has to fit into etcd together with the largest instance"})
	SharedSecrets = define(Bound{Name: "maxSharedSecrets", Fixed: true, Of: "the number of a produced child's references to Secrets in shared namespaces", Default: 100, Answer: Invalid,
		advice: "Refer to fewer Secrets",
		Why:    "each pass checks that none of them is another consumer's"})
	ChildBytes = define(Bound{Name: "max-child-bytes", Of: "the size of the child", Unit: "bytes", Default: 1 << 20, Answer: Invalid,
		advice: "Put less data into it",
		Why:    "etcd stores up to 1.5 MiB for an object, including its managed fields and status"})
	RenderedBytes = define(Bound{Name: "max-rendered-bytes", Of: "the size of all children of the instance", Unit: "bytes", Default: 8 << 20, Answer: Invalid,
		advice: "Split it into several instances",
		Why:    "all are in memory at once, at about five times their size"})
	RequestBytes = define(Bound{Name: "maxRequestBytes", Fixed: true, Of: "the size of the request", Unit: "bytes", Default: 3 << 20, Answer: TooLarge,
		advice: "Send a smaller object",
		Why:    "kube-apiserver has the same limit"})
	Depth = define(Bound{Name: "maxDepth", Fixed: true, Of: "the depth of the object's fields", Unit: "levels", Default: 100, Answer: Invalid,
		advice: "Use a flatter structure",
		Why:    "a much deeper object could be stored, but not read again"})
	Nesting = define(Bound{Name: "maxNesting", Fixed: true, Of: "the depth of nested instances", Unit: "levels", Default: 8, Answer: Invalid,
		advice: "Ask the provider to use fewer layers of blueprints",
		Why:    "it ends a loop of blueprints that contain each other. Real APIs have a few layers"})
	Values = define(Bound{Name: "max-object-values", Of: "the number of values in the object", Default: 20_000, Answer: TooLarge,
		advice: "Use shorter lists and maps",
		Why:    "each takes about 5 µs of a core. It allows for 300 resources with 60 values each"})
	InstanceBytes = define(Bound{Name: "max-instance-bytes", Of: "the size of the instance without its status", Unit: "bytes", Default: 768 << 10, Most: 896 << 10, Answer: TooLarge,
		advice: "Put less data into it",
		Why:    "it leaves half of an object in etcd for the status"})
	StoredBytes = define(Bound{Name: "maxStoredBytes", Fixed: true, Of: "the size of the object with its status", Unit: "bytes", Default: 1536<<10 - 64<<10, Answer: TooLarge,
		advice: "Put less data into its spec or status",
		Why:    "etcd accepts 1.5 MiB in a request, which also holds the key"})
)
