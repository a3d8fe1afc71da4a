{{- if (.Values.networkPolicy).enabled -}}
{{- $nodes := include "hellojohn.selector" (list . "node") | fromYaml -}}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "hellojohn.name" . }}
  labels: {{- include "hellojohn.labels" . | nindent 4 }}
spec:
  podSelector: {matchLabels: {{ toJson $nodes }}}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 8200}]
      from: [{podSelector: {matchLabels: {{ toJson $nodes }}}}]
    - ports: [{port: 8080}, {port: 50051}]
      {{- with .Values.networkPolicy.apiFrom }}
      from:
        # The nodes and the Jobs.
        - podSelector: {matchLabels: {{ omit $nodes "app.kubernetes.io/component" | toJson }}}
        {{- toYaml . | nindent 8 }}
      {{- end }}
    {{- /* A rule with an empty list would open its port to every pod. */}}
    {{- with .Values.networkPolicy.consoleFrom }}
    - ports: [{port: 9080}]
      from: {{ toJson . }}
    {{- end }}
    {{- with .Values.networkPolicy.metricsFrom }}
    - ports: [{port: 9100}]
      from: {{ toJson . }}
    {{- end }}
{{- end }}
