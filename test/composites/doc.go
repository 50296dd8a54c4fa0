// Package composites tests pipelines that run by Crossplane's rules, with real functions and a provider on crossplane-runtime.
package composites
