{{- $name := include "hellojohn.name" . -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{- include "hellojohn.labels" . | nindent 4 }}
  {{- with .Values.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  selector: {{- include "hellojohn.selector" (list . "node") | nindent 4 }}
  ports:
    - {name: http, port: {{ int .Values.service.port }}, targetPort: http}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-peers
  labels: {{- include "hellojohn.labels" . | nindent 4 }}
    app.kubernetes.io/component: peers
spec:
  clusterIP: None
  # A node becomes ready only after its peers have reached it.
  publishNotReadyAddresses: true
  selector: {{- include "hellojohn.selector" (list . "node") | nindent 4 }}
  ports:
    - {name: http, port: 8080}
    - {name: raft, port: 8200}
    - {name: metrics, port: 9100}
{{- if (.Values.grpc).enabled }}
---
# A Service of its own, so that service.type does not publish it.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-grpc
  labels: {{- include "hellojohn.labels" . | nindent 4 }}
spec:
  selector: {{- include "hellojohn.selector" (list . "node") | nindent 4 }}
  ports:
    - {name: grpc, port: 50051, appProtocol: {{ if .Values.grpc.tlsSecret }}https{{ else }}kubernetes.io/h2c{{ end }}}
{{- end }}
