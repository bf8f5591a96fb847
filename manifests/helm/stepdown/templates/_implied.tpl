{{/* Fills in the values that others imply, and prints nothing. Helm promises no order, so each template that reads them
calls this first. A second call changes nothing. */}}
{{- define "stepdown.imply" }}
{{- $values := .Values }}
{{- if and $values.tls.issuerRef (not $values.tls.secretName) }}
{{- $_ := set $values.tls "secretName" "stepdown-tls" }}
{{- end }}
{{- with $secret := ($values.security).secretName }}
{{- range list "tls" "sasl" "admin" "zookeeper" }}
{{- $part := get $values . | default dict }}
{{- $_ := set $values . (set $part "secretName" ($part.secretName | default $secret)) }}
{{- end }}
{{- range $key, $value := dict "authorizer.class.name" "AclAuthorizer" "super.users" "User:broker;User:admin" "zookeeper.set.acl" true }}
{{- if not (hasKey $values.config $key) }}
{{- $_ := set $values.config $key $value }}
{{- end }}
{{- end }}
{{- end }}
{{- /* Otherwise a broker would reject its controller. */}}
{{- if and $values.sasl.secretName (get $values.config "authorizer.class.name") }}
{{- $users := get $values.config "super.users" | default "" | toString }}
{{- if not (regexMatch `(^|;)\s*User:broker\s*(;|$)` $users) }}
{{- $_ := set $values.config "super.users" (list $users "User:broker" | compact | join ";") }}
{{- end }}
{{- end }}
{{- end }}

{{/* "true" if the pods close all znodes. The root of another ensemble may have other users. */}}
{{- define "stepdown.closesZnodes" -}}
{{- $ownsRoot := or (not .Values.zookeeper.connect) (regexMatch "/[^/]" .Values.zookeeper.connect) }}
{{- if and (.Values.security).secretName (eq (get .Values.config "zookeeper.set.acl" | toString) "true") $ownsRoot }}true{{ end }}
{{- end }}
