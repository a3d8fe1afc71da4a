{{- $name := include "hellojohn.name" . -}}
{{- $selector := include "hellojohn.selector" (list . "node") -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- include "hellojohn.labels" . | nindent 4 }}
spec:
  replicas: {{ int .Values.nodes }}
  serviceName: {{ $name }}-peers
  # A cluster forms only when every node answers.
  podManagementPolicy: Parallel
  # A restarted node is ready a moment before it has caught up with the leader.
  minReadySeconds: 5
  selector:
    matchLabels: {{- $selector | nindent 6 }}
  template:
    metadata:
      labels:
        {{- merge (fromYaml $selector) .Values.podLabels | toYaml | nindent 8 }}
      {{- with .Values.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      automountServiceAccountToken: false
      # A Service named smtp would set SMTP_PORT=tcp://… in the pod.
      enableServiceLinks: false
      # Longer than HTTP_SHUTDOWN_DELAY and HTTP_SHUTDOWN_GRACE together.
      terminationGracePeriodSeconds: 60
      securityContext: {{- toYaml .Values.podSecurityContext | nindent 8 }}
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets:
        {{- range . }}
        - name: {{ quote . }}
        {{- end }}
      {{- end }}
      {{- range $key := list "topologySpreadConstraints" "nodeSelector" "tolerations" "priorityClassName" "affinity" }}
      {{- with get $.Values $key }}
      {{- dict $key . | toYaml | nindent 6 }}
      {{- end }}
      {{- end }}
      {{- if not .Values.affinity }}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{- $selector | nindent 20 }}
      {{- end }}
      containers:
        - name: hellojohn
          image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args: [serve]
          # The node and the commands of `kubectl exec` find config.yaml here.
          workingDir: /etc/hellojohn
          securityContext: {{- include "hellojohn.containerSecurity" . | nindent 12 }}
          resources: {{- toYaml .Values.resources | nindent 12 }}
          ports:
            - {name: http, containerPort: 8080}
            - {name: raft, containerPort: 8200}
            - {name: metrics, containerPort: 9100}
            {{- if (.Values.grpc).enabled }}
            - {name: grpc, containerPort: 50051}
            {{- end }}
          envFrom:
            {{- if .Values.trial.enabled }}
            - secretRef: {name: {{ $name }}-trial}
            {{- end }}
            {{- with .Values.existingSecret }}
            - secretRef: {name: {{ quote . }}}
            {{- end }}
          env:
            - name: NODE_ID
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            {{- $settings := merge (include "hellojohn.ownSettings" . | fromYaml) .Values.settings }}
            {{- if not (hasKey $settings "FLAGS_MIGRATE") }}
            {{- $_ := set $settings "FLAGS_MIGRATE" "1" }}
            {{- end }}
            {{- range $setting, $value := $settings }}
            {{- /* Helm reads numbers as floats, and would write 1000000 as 1e+06. Kubernetes expands $(NAME). */}}
            - name: {{ $setting }}
              value: {{ ternary (int64 $value) $value (kindIs "float64" $value) | toString | replace "$" "$$" | quote }}
            {{- end }}
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          # A rollout goes on only when the new pod can serve people. It may wait long for its peers or for PostgreSQL.
          startupProbe:
            httpGet: {path: /readyz, port: http}
            periodSeconds: 1
            timeoutSeconds: 3
            failureThreshold: 3600
          readinessProbe:
            httpGet: {path: {{ .Values.readinessPath }}, port: http}
            periodSeconds: 2
            timeoutSeconds: 3
            failureThreshold: 2
          livenessProbe:
            httpGet: {path: /livez, port: http}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 3
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: nodes, mountPath: /etc/hellojohn, readOnly: true}
            - {name: certificate, mountPath: /run/certificate, readOnly: true}
            {{- if (.Values.grpc).tlsSecret }}
            - {name: grpc, mountPath: /run/grpc, readOnly: true}
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - name: nodes
          configMap: {name: {{ $name }}-nodes}
        - name: certificate
          secret:
            secretName: {{ include "hellojohn.certificateSecret" . | quote }}
            # 0440
            defaultMode: 288
            items:
              - {key: tls.crt, path: tls.crt}
              - {key: tls.key, path: tls.key}
              - {key: ca.crt, path: ca.crt}
        {{- with (.Values.grpc).tlsSecret }}
        - name: grpc
          secret: {secretName: {{ quote . }}, defaultMode: 288}
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  # Claims outlive their pods: a node is scaled away before it is removed, and until then its vote may be needed again.
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources: {requests: {storage: {{ .Values.persistence.size }}}}
