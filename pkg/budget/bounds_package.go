package budget

// The Packages of a workspace.
var (
	Packages = define(Bound{Name: "max-packages", Of: "Packages of the workspace", Default: 50, Answer: Invalid,
		Why: "each write of one is checked against the ranges of all others"})
	PackageStoredBytes = define(Bound{Name: "max-stored-package-bytes", Of: "size of all package versions that the workspace keeps", Unit: "bytes", Default: 32 << 20, Answer: Invalid,
		Why: "they are in etcd, and most have a few kilobytes"})
	PackageRevisions = define(Bound{Name: "maxPackageRevisions", Fixed: true, Of: "revisions of a Package", Default: 10, Answer: "the oldest goes",
		Why: "as many as a Deployment keeps"})
)
