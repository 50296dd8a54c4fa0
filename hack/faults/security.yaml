- name: security-shard-names
  breaks: 'docs/security.md: the group system:masters has no meaning'
  file: pkg/apiserver/authentication.go
  replace: 'named.GetName() == wire.ForwarderName'
  with: 'len(named.GetGroups()) > 1 || named.GetName() == wire.ForwarderName'
  package: pkg/apiserver
  test: TestTrust

- name: security-direct-user
  breaks: 'docs/security.md: the rights of a user who calls krop directly are checked in the workspace'
  file: pkg/apiserver/access.go
  replace: 'who.isShard() || who.trust == trustTicket'
  with: 'who.trust != trustNone'
  package: pkg/apiserver
  test: TestTrust

- name: security-ticket-for-one-request
  breaks: 'docs/security.md: a watch ticket is good only for the same method, path and query'
  file: pkg/apiserver/ticket.go
  replace: 'r.Method, routeFrom(r.Context()).path,'
  with: 'r.Method, r.URL.Path,'
  package: pkg/apiserver
  test: TestTicketIsGoodForOneWatchOnAnyReplica

- name: security-other-providers-children
  breaks: "docs/security.md: on a host, an externalRef does not find other providers' children"
  file: pkg/compose/references.go
  replace: 'l.node.Reference.Target == v1alpha1.TargetHost {'
  with: 'l.node.Reference.Target == v1alpha1.TargetProvider {'
  package: pkg/compose
  test: TestAReadByNameFindsNoChildOfAnotherProviderOnTheHost

- name: security-selector-reads-other-tenants
  breaks: "docs/reference/isolation.md: a selector on the shared host leaves out what is in other consumers' isolated namespaces"
  file: pkg/engine/visibility.go
  replace: '&& !own.Has(namespace) && !isMarked'
  with: '&& !own.Has(namespace) && !isMarked && false'
  package: pkg/compose
  test: TestASelectorFindsOnlyTheProvidersChildrenInOthersNamespaces

- name: security-hidden-objects-count
  breaks: "docs/reference/isolation.md: what a selector leaves out counts towards no limit"
  file: pkg/plane/listhidden.go
  replace: 'if !f.hides(&object) {'
  with: 'if f.room -= len(item); !f.hides(&object) {'
  package: pkg/plane
  test: TestHiddenObjectsCountTowardsNoBound

- name: security-allowed-addresses
  breaks: 'docs/security.md: krop calls only the allowed addresses for a provider'
  file: pkg/transport/dialer/dialer.go
  replace: 'err != nil || !c.allow(to.Addr())'
  with: 'err != nil && !c.allow(to.Addr())'
  package: pkg/transport/dialer
  test: TestClientsStayWithinTheListAndTheirBound

- name: security-logs
  breaks: "docs/security.md: the Pods of exposed logs are found from the UIDs in the instance's status"
  file: pkg/workload/exposed/pods.go
  replace: 'object.GetUID() != c.UID || !engine'
  with: '!engine'
  package: pkg/workload/podlog
  test: TestOnlyTheInstancesOwnContainersAreRead

- name: security-connection-details
  breaks: 'docs/security.md: functions get a Secret only if the child that names it is its controller, by UID'
  file: pkg/engine/connectiondetails.go
  replace: 'controller != nil && controller.UID == child.GetUID()'
  with: 'controller != nil'
  package: pkg/engine/kro
  test: TestConnectionDetailsNeedTheChildAsController

- name: security-authors-rights
  breaks: "docs/security.md: in the provider's workspace, a blueprint can do only what its author may do"
  file: pkg/registry/blueprint/rights.go
  replace: 'AuthorFrom(ctx), neededRights(d.program, v1alpha1.TargetProvider)'
  with: 'AuthorFrom(ctx), neededRights(d.program, v1alpha1.TargetHost)'
  package: pkg/registry/blueprint
  test: TestAnAuthorNeedsRightsOnlyForWhatIsReadOrWrittenInTheProvidersWorkspace

- name: security-page-writes
  breaks: "docs/security.md: a write of krop ui must be JSON from the page's own origin"
  file: internal/ui/requests.go
  replace: 'r.Host || r.Header.Get("Content-Type")'
  with: 'r.Host && r.Header.Get("Content-Type")'
  package: internal/ui
  test: TestOnlyThePageMayWrite

- name: security-leftover-secret
  breaks: 'bfc58128: a leftover Secret is only for the instance that it names'
  file: pkg/compose/reservation/leftover.go
  replace: 'return &user{Seen: e.live.GetUID()}'
  with: 'return nil'
  package: pkg/compose
  test: TestALeftoverSecretWithoutAReservationIsOnlyForTheInstanceThatItNames

- name: security-narrow-claim
  breaks: 'docs/security.md: krop bind limits a claim to the objects of the blueprint'
  file: internal/client/offerings/scope.go
  replace: 'wantsOwn = wasOwn || before == nil'
  with: 'wantsOwn = wasOwn'
  package: internal/client/offerings
  test: TestBindChoosesTheObjectsOfAClaim

- name: security-forged-need
  breaks: 'docs/security.md: krop bind binds a needed export only if it serves the claimed kind with the claimed identity'
  file: internal/client/offerings/needs.go
  replace: '!slices.Contains(read.serves, api)'
  with: 'len(read.serves) == 0'
  package: internal/client/offerings
  test: TestANeedIsBoundOnlyIfAClaimProvesIt

- name: security-encryption
  breaks: 'docs/security.md: encryption at rest covers instances and blueprints, also in backups'
  file: pkg/storage/etcd/encryption.go
  replace: 'return b.encryption.TransformerForResource(resource)'
  with: 'return identity.NewEncryptCheckTransformer()'
  package: cmd/krop
  test: TestEncryptionLeavesNoPlainTextInBackups

- name: security-audit
  breaks: 'docs/security.md: each audit event names the workspace and the API'
  file: pkg/apiserver/access.go
  replace: ', auditCluster, found.cluster.String())'
  with: ')'
  package: pkg/apiserver
  test: TestAuditSaysWhichClusterAndExport

- name: security-lent-rights
  breaks: 'docs/security.md: a child refers only to exports and workspace types that its provider may use'
  file: pkg/plane/lending/provider.go
  replace: 'review(ctx, confined, r)'
  with: 'review(ctx, []*rest.Config{p.krop, confined}[0], r)'
  package: pkg/kcp
  test: TestKropLendsItsRightsToNobody

- name: security-mutated-binding
  breaks: "docs/security.md: a provider's webhook or policy cannot turn an APIBinding to another export"
  file: pkg/plane/lending.go
  replace: 'return &confined, nil'
  with: 'return p.server, nil'
  package: pkg/kcp
  test: TestKropLendsItsRightsToNobody

- name: security-successor-without-grant
  breaks: 'docs/providers/refer-to-other-workspaces.md: krop deletes no child to replace it if the grant is missing'
  file: pkg/plane/lending/errors.go
  replace: 'name), obstacle}'
  with: 'name), nil}'
  package: pkg/compose
  test: TestAChildStaysIfItsSuccessorLacksAGrant

- name: security-secret-address
  breaks: 'docs/security.md: a shard needs the secret of the export'
  file: pkg/apiserver/address.go
  replace: 'gate.Admit(ctx, found.export, found.secret)'
  with: 'func() (context.Context, error) { return ctx, nil }()'
  package: pkg/apiserver
  test: TestAShardGetsNothingWithoutTheExportsSecret

- name: security-session-tickets
  breaks: 'docs/security.md: a ticket opens one session, for one instance and the same parameters'
  file: pkg/apiserver/session.go
  replace: 'asked.UID, asked.Subresource, asked.Query().Encode())'
  with: 'asked.Key.Name, asked.Subresource, asked.Query().Encode())'
  package: pkg/apiserver
  test: TestATicketOpensOneSessionOfItsKindAtAnyReplica

- name: security-session-exposure
  breaks: 'docs/security.md: a session reaches only a resource that its author exposes'
  file: pkg/workload/exposed/children.go
  replace: '!exists || !ids.Has(row.ID) ||'
  with: '!exists || ids.Len() == 0 ||'
  package: pkg/workload/exposed
  test: TestAPathChoosesAmongResources
