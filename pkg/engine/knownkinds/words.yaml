# What the words in the names of fields mean, in any kind. The type Meaning describes the keys.
# These decide only warnings.
outside: [alias, bucket, common, database, db, dbname, destination, dns, domain, exchange, external, fqdn, host, hostname, identifier, keyspace,
  queue, realm, source, stream, subdomain, topic, user, username, vhost]
address: [addr, address, endpoint, host, hostname, server]
object: [backend, claim, configmap, secret, service, serviceaccount]
anyKind: [cluster, instance, object, owner, resource, server, source, target, workload]
parent: [cluster, instance, owner, server, vhost]
setting: [action, age, algorithm, arch, architecture, byte, capacity, charset, chart, cidr, cidrblock, class, collation, comment, count, cpu, cron,
  day, description, display, duration, edition, effect, enabled, encoding, engine, family, flavor, format, image, interval, issuer, kind,
  language, level, locale, location, memory, message, method, mode, ms, operation, operator, password, period, permission, plan, policy,
  port, priority, privilege, protocol, quota, region, replica, retention, revision, runtime, schedule, scheme, second, size, sku, storage,
  strategy, tier, time, timeout, timezone, title, ttl, type, verb, version, window, zone]
section: [affinity, constraint, containers, env, hard, image, initdb, label, limit, nodeselector, port, request, tag, toleration]

# This decides which namespaces are rewritten on the host, also for stored revisions.
namespaced: [claim, configmap, cronjob, daemonset, deployment, gateway, ingress, job, pod, pvc, replicaset, secret, service, serviceaccount, statefulset]

# These decide which fields import leaves out, and warnings.
foreign: [metric]
widening: [all, any, cross]
