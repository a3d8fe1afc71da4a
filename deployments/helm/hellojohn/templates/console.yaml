{{- if (.Values.console).enabled -}}
{{- $name := include "hellojohn.name" . -}}
# A Service of its own, so that service.type does not publish it.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-console
  labels: {{- include "hellojohn.labels" . | nindent 4 }}
spec:
  selector: {{- include "hellojohn.selector" (list . "node") | nindent 4 }}
  ports:
    - {name: console, port: 9080}
{{- $ingress := .Values.console.ingress | default dict }}
{{- if $ingress.enabled }}
{{- $host := (urlParse .Values.console.publicUrl).hostname }}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: {{ $name }}-console
  labels: {{- include "hellojohn.labels" . | nindent 4 }}
  {{- with $ingress.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- with $ingress.className }}
  ingressClassName: {{ quote . }}
  {{- end }}
  tls:
    - hosts: [{{ quote $host }}]
      {{- with $ingress.tlsSecret }}
      secretName: {{ quote . }}
      {{- end }}
  rules:
    - host: {{ quote $host }}
      http:
        paths:
          - path: /
            pathType: Prefix
            backend: {service: {name: {{ $name }}-console, port: {name: console}}}
{{- end }}
{{- end }}
