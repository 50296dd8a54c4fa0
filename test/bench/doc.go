// Command bench measures krop beside what it could be compared to, in one run on one machine: kro's controller and builder, plans
// without budgets, a ConfigMap or a custom resource in the same kcp, hand-written clients that make the same dry-runs, writes and
// deletions, and krop itself at a tenth of the size. Where there is nothing of the kind, it compares with a limit. It prints p50, p99
// and CPU per operation, and ratios with their spread beside their aims.
//
// The results are stored in .bench/latest.json. benchstat compares them with those of the run before, and says which
// differences may be chance. It asserts nothing: numbers of a busy machine are no reason to fail.
//
//	make bench                                   # the main measures of docs/numbers.md
//	bin/krop-bench --only=host                   # one measure, or several; --help lists them
//	bin/krop-bench --only=consumers --consumers=5000
//	bin/krop-bench --only=scale-instances --scale-instances=200,2000
package main
