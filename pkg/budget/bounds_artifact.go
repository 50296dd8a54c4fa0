package budget

// Packages in registries. These bounds are fixed, so that every krop can install what krop package has built.
var (
	PackageBytes = define(Bound{Name: "maxPackageBytes", Fixed: true, Of: "size of a package", Unit: "bytes", Default: 1 << 20, Answer: Invalid,
		Why: "it is stored in one object of etcd"})
	PackageUnpackedBytes = define(Bound{Name: "maxPackageUnpackedBytes", Fixed: true, Of: "unpacked size of a package", Unit: "bytes", Default: 4 << 20, Answer: Invalid,
		Why: "eight blueprints of the largest size; decoding takes some ten times as much memory"})
	PackageGraphBytes = define(Bound{Name: "maxPackageGraphBytes", Fixed: true, Of: "unpacked size of a package with its dependencies", Unit: "bytes", Default: 16 << 20, Answer: Invalid,
		Why: "all of it is in memory during the request"})
	PackageObjects = define(Bound{Name: "maxPackageObjects", Fixed: true, Of: "objects of a package", Default: 200, Answer: Invalid,
		Why: "as many blueprints and Functions as a workspace can have by default"})
	PackageGraph = define(Bound{Name: "maxPackageGraph", Fixed: true, Of: "a package and its dependencies", Default: 50, Answer: Invalid,
		Why: "all are downloaded within one request"})
	PackageDepth = define(Bound{Name: "maxPackageDepth", Fixed: true, Of: "levels of a package's dependencies", Default: 10, Answer: Invalid,
		Why: "each level waits for the registry's answers about the one before"})
	PackageTags = define(Bound{Name: "maxPackageTags", Fixed: true, Of: "tags of a package's repository", Default: 10_000, Answer: Invalid,
		Why: "ten pages of a registry; a release and its signature every day for more than ten years"})
	PackageTries = define(Bound{Name: "maxPackageTries", Fixed: true, Of: "versions that are downloaded to resolve a package", Default: 150, Answer: Invalid,
		Why: "resolving can take exponential time; this is three for each package of the largest graph"})
	PackageSignatures = define(Bound{Name: "maxPackageSignatures", Fixed: true, Of: "signatures of a package", Default: 20, Answer: Invalid,
		Why: "each is downloaded; a package has one for each time that it was signed"})
)
