package budget

// Packages in registries. These bounds are fixed, so that every krop can install what krop package has built.
var (
	PackageBytes = define(Bound{Name: "maxPackageBytes", Fixed: true, Of: "the size of the package", Unit: "bytes", Default: 1 << 20, Answer: Invalid,
		advice: "Split it into several packages",
		Why:    "a package is stored as one object in etcd"})
	PackageUnpackedBytes = define(Bound{Name: "maxPackageUnpackedBytes", Fixed: true, Of: "the unpacked size of the package", Unit: "bytes", Default: 4 << 20, Answer: Invalid,
		advice: "Split it into several packages",
		Why:    "it holds eight of the largest blueprints, and decoding takes about ten times as much memory"})
	PackageGraphBytes = define(Bound{Name: "maxPackageGraphBytes", Fixed: true, Of: "the unpacked size of the package and its dependencies", Unit: "bytes", Default: 16 << 20, Answer: Invalid,
		advice: "Depend on fewer or smaller packages",
		Why:    "all of it is in memory during the request"})
	PackageObjects = define(Bound{Name: "maxPackageObjects", Fixed: true, Of: "the number of objects in the package", Default: 200, Answer: Invalid,
		advice: "Split it into several packages",
		Why:    "a workspace can have that many blueprints and Functions by default"})
	PackageGraph = define(Bound{Name: "maxPackageGraph", Fixed: true, Of: "the number of packages that are resolved together", Default: 50, Answer: Invalid,
		advice: "Depend on fewer packages",
		Why:    "a package and all its dependencies are downloaded within one request"})
	PackageDepth = define(Bound{Name: "maxPackageDepth", Fixed: true, Of: "the depth of the package's dependencies", Default: 10, Answer: Invalid,
		advice: "Shorten the chain of dependencies",
		Why:    "each level waits for the registry's answers about the one before"})
	PackageTags = define(Bound{Name: "maxPackageTags", Fixed: true, Of: "the number of tags in the package's repository", Default: 10_000, Answer: Invalid,
		advice: "Name an exact version, or delete old tags",
		Why:    "it allows a signed release every day for more than ten years"})
	PackageTries = define(Bound{Name: "maxPackageTries", Fixed: true, Of: "the number of versions that are downloaded to resolve the package", Default: 150, Answer: Invalid,
		advice: "Narrow the version ranges",
		Why:    "resolving can take exponential time"})
	PackageSignatures = define(Bound{Name: "maxPackageSignatures", Fixed: true, Of: "the number of signatures of the package", Default: 20, Answer: Invalid,
		advice: "Delete old signatures from the registry",
		Why:    "each signature is downloaded"})
)
