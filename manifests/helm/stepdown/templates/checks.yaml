{{- include "stepdown.imply" . -}}
{{- /* Mistakes that the schema cannot explain. This file renders no object. */}}
{{- if not .Values.image }}
{{- fail "image is not set: build manifests/Containerfile, push it, and pass --set image=REGISTRY/stepdown:TAG" }}
{{- end }}
{{- if not (or .Values.zookeeper.connect .Values.zookeeper.image) }}
{{- fail "no ZooKeeper: set zookeeper.image to run an ensemble in this release, or zookeeper.connect to use an existing one" }}
{{- end }}

{{- if not (kindIs "invalid" .Values.minNodes) }}
{{- fail "minNodes has been replaced by antiAffinity and zookeeper.antiAffinity: remove it from your values file, and pass that file instead of --reuse-values; see \"Where pods run\" in docs/operating/kubernetes.md" }}
{{- end }}
{{- /* --reuse-values replaces the chart's defaults with those of the installed release. */}}
{{- range $name, $value := dict "podSecurityContext" (include "stepdown.podSecurity" . | fromJson) "sidecarResources" .Values.sidecarResources
  "roll.resources" (.Values.roll).resources "external.firstNodePort" .Values.external.firstNodePort }}
{{- if not $value }}
{{- fail (printf "%s is missing: do not set it to null, and pass your values file instead of --reuse-values" $name) }}
{{- end }}
{{- end }}

{{- if and .Values.external.tlsSecretName (not (and .Values.tls.secretName (include "stepdown.externalAddress" .))) }}
{{- fail "external.tlsSecretName needs an external listener with TLS: set external.domain, and security.secretName or tls.secretName" }}
{{- end }}

{{- if and (include "stepdown.externalAddress" .) (ne (include "stepdown.protocol" .) "SASL_SSL") (not .Values.external.insecure) }}
{{- fail "the external listener would lack TLS or logins: set security.secretName, or accept that with external.insecure=true" }}
{{- end }}

{{- if not (or (include "stepdown.requiresLogins" .) .Values.insecure) }}
{{- fail "any pod could read and delete every topic without a login: set security.secretName as in docs/operating/kubernetes.md, or accept that with insecure=true" }}
{{- end }}

{{- $managed := dict
  "broker.id" "the pod's ordinal is the ID" "node.id" "the pod's ordinal is the ID"
  "listeners" "use tls, sasl and external" "advertised.listeners" "use external.domain"
  "admin.listener" "the probes need port 9644" "log.dirs" "use storage"
  "zookeeper.connect" "use the top-level value zookeeper.connect" "memory.limit.bytes" "use resources.limits.memory" }}
{{- range $key, $fix := $managed }}
{{- if hasKey $.Values.config $key }}
{{- fail (printf "the chart sets %s, so remove it from config: %s" $key $fix) }}
{{- end }}
{{- end }}

{{- $replicas := int .Values.replicas }}
{{- range list "default.replication.factor" "min.insync.replicas" }}
{{- if and $replicas (gt (int (get $.Values.config .)) $replicas) }}
{{- fail (printf "%s in config exceeds replicas (%d): lower it or add brokers" . $replicas) }}
{{- end }}
{{- end }}

{{- with .Values.evictionGate }}
{{- if and .leavingTaints (not (and .enabled $.Values.events)) }}
{{- fail "evictionGate.leavingTaints needs the gate and the pods' API access: set evictionGate.enabled and events" }}
{{- end }}
{{- if and .enabled .secretName (not (or .caBundle .annotations)) }}
{{- fail "the API server cannot verify evictionGate.secretName: set evictionGate.caBundle, or a CA injector's annotation" }}
{{- end }}
{{- if and .enabled (not (and .secretName .token)) (not (include "stepdown.seesCluster" $)) }}
{{- fail "each rendering without a cluster would replace the gate's certificate or token, and evictions would pass unchecked: add -f credentials/gate/values.yaml from `stepdown credentials`, or set evictionGate.secretName and evictionGate.token; see \"Argo CD, Flux and helm template\" in docs/operating/kubernetes-upgrades.md" }}
{{- end }}
{{- end }}

{{- $hasCredentials := or (.Values.admin).secretName (get .Values.config "admin.token.file") (get .Values.config "admin.tls.client.ca.file") }}
{{- $hasAuthorizer := ne (get .Values.config "authorizer.class.name" | default "none") "none" }}
{{- if and (or $hasAuthorizer (include "stepdown.requiresLogins" .)) (not $hasCredentials) }}
{{- fail "with logins or an authorizer, the admin API needs a token: set admin.secretName to a Secret with the key token" }}
{{- end }}

{{- /* The pods are asked, because they outlast their StatefulSet when its volumes are enlarged. */}}
{{- $live := lookup "apps/v1" "StatefulSet" .Release.Namespace "stepdown" }}
{{- $protocol := include "stepdown.protocol" . }}
{{- $shared := dict "users" (list "broker" .Values.sasl.secretName "the broker password")
  "admin-token" (list "token" (.Values.admin).secretName "the admin token") }}
{{- $pods := (lookup "v1" "Pod" .Release.Namespace "").items }}
{{- range $pod := $pods }}
{{- if regexMatch "^stepdown-[0-9]+$" $pod.metadata.name }}
{{- $isOrphan := not (or $live $pod.metadata.deletionTimestamp) }}
{{- if and $isOrphan $replicas (ge (trimPrefix "stepdown-" $pod.metadata.name | atoi) $replicas) }}
{{- fail (printf "a new StatefulSet with %d replicas would remove %s unchecked: keep the number of replicas, and scale down afterwards" $replicas $pod.metadata.name) }}
{{- end }}

{{- /* During a roll, old and new brokers must share a protocol. */}}
{{- range (first $pod.spec.containers).env }}
{{- $before := regexFind "^[A-Z_]+" (.value | default "") }}
{{- if and (eq .name "STEPDOWN_ADVERTISED_LISTENERS") (has $before (list "PLAINTEXT" "SSL" "SASL_PLAINTEXT" "SASL_SSL")) (ne $before $protocol) }}
{{- fail (printf "running brokers use %s and could not replicate with brokers that use %s: upgrade with replicas=0 first" $before $protocol) }}
{{- end }}
{{- end }}

{{- if and (include "stepdown.closesZnodes" $) $replicas (not (contains `"name":"CLOSES_ZNODES"` (toJson $pod.spec.initContainers))) }}
{{- fail "security.secretName can close the existing znodes only while no broker runs: upgrade with replicas=0 first" }}
{{- end }}

{{- /* Brokers must also share the secrets with which they log in to each other. Adding an admin token is safe. */}}
{{- range $volume := $pod.spec.volumes }}
{{- $oldName := dig "secret" "secretName" "" $volume }}
{{- with get $shared $volume.name }}
{{- if and $oldName (ne $oldName (index . 1 | default "")) }}
{{- $old := lookup "v1" "Secret" $.Release.Namespace $oldName | dig "data" (first .) "" }}
{{- $new := "removed" }}
{{- if index . 1 }}
{{- $new = lookup "v1" "Secret" $.Release.Namespace (index . 1) | dig "data" (first .) $old }}
{{- end }}
{{- if and $old (ne $old $new) }}
{{- fail (printf "running brokers would not accept pods for which %s differs: upgrade with replicas=0 first" (last .)) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- /* Of two pods on one node, the first to be replaced may find no other, or have a volume that cannot move. */}}
{{- $sets := list (dict "name" "stepdown" "key" "antiAffinity" "replicas" $replicas "values" .Values "root" .) }}
{{- if not .Values.zookeeper.connect }}
{{- $sets = append $sets (dict "name" "stepdown-zookeeper" "key" "zookeeper.antiAffinity" "replicas" 3 "values" .Values.zookeeper "root" .) }}
{{- end }}
{{- range $set := $sets }}
{{- $tenants := dict }}
{{- range $pods }}
{{- $ordinal := trimPrefix (print $set.name "-") .metadata.name }}
{{- $stays := and (regexMatch (printf "^%s-[0-9]+$" $set.name) .metadata.name) (lt (atoi $ordinal) $set.replicas) }}
{{- if and $stays .spec.nodeName (eq (include "stepdown.antiAffinity" $set) "required") }}
{{- if hasKey $tenants .spec.nodeName }}
{{- fail (printf "%s and %s share the node %s, so one of them could stay Pending after this upgrade: set %s=preferred, or first move one to a node of its own; see \"Where pods run\" in docs/operating/kubernetes.md" (get $tenants .spec.nodeName) .metadata.name .spec.nodeName $set.key) }}
{{- end }}
{{- $_ := set $tenants .spec.nodeName .metadata.name }}
{{- end }}
{{- end }}
{{- end }}

{{- /* Server-side apply cannot remove this field, which Kubernetes has added, and would fail halfway through. */}}
{{- $servers := lookup "apps/v1" "StatefulSet" .Release.Namespace "stepdown-zookeeper" }}
{{- if and (not .Values.zookeeper.connect) (dig "spec" "updateStrategy" "rollingUpdate" "" $servers) }}
{{- fail (printf `the roll now replaces ZooKeeper's pods, which needs one change by hand: run kubectl -n %s patch statefulset stepdown-zookeeper -p '{"spec": {"updateStrategy": {"rollingUpdate": null}}}' and upgrade again` .Release.Namespace) }}
{{- end }}

{{- $sizes := dict "stepdown" (list "storage.size" .Values.storage.size) }}
{{- if not .Values.zookeeper.connect }}
{{- $_ := set $sizes "stepdown-zookeeper" (list "zookeeper.storage.size" .Values.zookeeper.storage.size) }}
{{- end }}
{{- range $name, $value := $sizes }}
{{- range dig "spec" "volumeClaimTemplates" list (lookup "apps/v1" "StatefulSet" $.Release.Namespace $name) }}
{{- $size := toString .spec.resources.requests.storage }}
{{- /* The API server stores 1024Gi as 1Ti, so only sizes in the same unit are compared. */}}
{{- $sameUnit := eq (regexFind "[A-Za-z]+" $size) (regexFind "[A-Za-z]+" (last $value)) }}
{{- if and $sameUnit (ne (float64 (regexFind "[0-9.]+" $size)) (float64 (regexFind "[0-9.]+" (last $value)))) }}
{{- fail (printf "Kubernetes cannot change %s from %s: resize the claims, run `kubectl -n %s delete statefulset %s --cascade=orphan`, and upgrade again; see \"Larger volumes\" in docs/operating/kubernetes-upgrades.md" (first $value) $size $.Release.Namespace $name) }}
{{- end }}
{{- end }}
{{- end }}
