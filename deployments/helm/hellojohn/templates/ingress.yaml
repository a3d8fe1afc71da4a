{{- if .Values.ingress.enabled -}}
{{- $name := include "hellojohn.name" . -}}
{{- $url := urlParse .Values.publicUrl -}}
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: {{ $name }}
  labels: {{- include "hellojohn.labels" . | nindent 4 }}
  {{- /* The controller of F5 passes WebSockets only to the Services that are named. */}}
  annotations: {{- merge (dict) (.Values.ingress.annotations | default dict) (dict "nginx.org/websocket-services" $name) | toYaml | nindent 4 }}
spec:
  {{- with .Values.ingress.className }}
  ingressClassName: {{ quote . }}
  {{- end }}
  {{- if eq $url.scheme "https" }}
  tls:
    - hosts: [{{ quote $url.hostname }}]
      {{- with .Values.ingress.tlsSecret }}
      secretName: {{ quote . }}
      {{- end }}
  {{- end }}
  rules:
    - host: {{ quote $url.hostname }}
      http:
        paths:
          - path: /readyz
            pathType: Prefix
            backend: {service: {name: {{ $name }}-nowhere, port: {name: http}}}
          - path: /
            pathType: Prefix
            backend: {service: {name: {{ $name }}, port: {name: http}}}
---
# /readyz names all nodes and must not be published. An Ingress cannot refuse a path, so it leads to no pod.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-nowhere
  labels: {{- include "hellojohn.labels" . | nindent 4 }}
spec:
  selector: {{- include "hellojohn.selector" (list . "nowhere") | nindent 4 }}
  ports:
    - {name: http, port: 80}
{{- end }}
