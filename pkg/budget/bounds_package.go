package budget

// The Packages of a workspace.
var (
	Packages = define(Bound{Name: "max-packages", Of: "the number of Packages in the workspace", Default: 50, Answer: Invalid,
		advice: "Use another workspace",
		Why:    "each write of a Package is checked against the version ranges of all others"})
	PackageStoredBytes = define(Bound{Name: "max-stored-package-bytes", Of: "the size of all package versions that the workspace keeps", Unit: "bytes", Default: 32 << 20, Answer: Invalid,
		advice: "Use another workspace",
		Why:    "they are in etcd, and most have a few kilobytes"})
	PackageRevisions = define(Bound{Name: "maxPackageRevisions", Fixed: true, Of: "the number of revisions of a Package", Default: 10, Answer: "the oldest is deleted",
		Why: "a Deployment keeps as many"})
)
