// Package lending keeps krop from lending its rights to a provider. kcp checks a reference to an APIExport or a WorkspaceType against
// the user who writes it. That is krop for all providers, and krop may bind the exports of each.
//
// So krop first asks kcp what the provider's workspace may refer to, by a dry run in which it impersonates itself there. kcp confines an
// impersonated user to the workspace of the request. In all others, it has only the groups system:authenticated and system:cluster:ID.
//
// A SubjectAccessReview would not do. It needs rights in the owner's workspace, which krop has only at providers, and it does not follow
// the types that a type extends.
package lending
