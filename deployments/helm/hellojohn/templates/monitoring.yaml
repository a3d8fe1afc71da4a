{{- if (.Values.monitoring).enabled -}}
{{- $name := include "hellojohn.name" . -}}
{{- $job := printf "%s/%s" .Release.Namespace $name -}}
{{- $labels := merge (include "hellojohn.labels" . | fromYaml) (.Values.monitoring.labels | default dict) -}}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name }}
  labels: {{- toYaml $labels | nindent 4 }}
spec:
  selector:
    matchLabels: {{- include "hellojohn.selector" (list . "peers") | nindent 6 }}
  endpoints:
    - port: metrics
      interval: 15s
      relabelings:
        - {action: replace, targetLabel: job, replacement: {{ quote $job }}}
        # A pod keeps its name, and gets a new IP address.
        - {action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  labels: {{- toYaml $labels | nindent 4 }}
spec:
  groups:
    - name: hellojohn
      rules:
        {{- range (.Files.Get "files/alerts.yaml" | fromYaml).groups }}
        {{- /* The chart runs no Patroni, and scrapes none. */}}
        {{- range ternary list .rules (eq .name "hellojohn-patroni") }}
        {{- if not (has .alert ($.Values.monitoring.disabledAlerts | default list)) }}
        {{- /* Each metric gets the release's job. Otherwise another release's leader or backup would silence an alert. */}}
        {{- $expr := regexReplaceAll `hellojohn_\w+` .expr `${0}{job="hellojohn"}` | replace "}{" ", " | replace `"hellojohn"` (quote $job) }}
        {{- if $.Values.monitoring.runbookUrl }}
        {{- $_ := set .annotations "runbook_url" (print $.Values.monitoring.runbookUrl (regexFind "#.*" .annotations.runbook_url)) }}
        {{- end }}
        - {{ merge (dict "expr" $expr "labels" (dict "job" $job "namespace" $.Release.Namespace)) . | toYaml | indent 10 | trim }}
        {{- end }}
        {{- end }}
        {{- end }}
{{- end }}
