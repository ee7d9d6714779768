{{- if include "flannel-bigip.isEnabled" . -}}
{{- include "flannel-bigip.checkCredentials" . -}}
{{- $passwordFile := "/etc/flannel-bigip/login/password" -}}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "flannel-bigip.fullname" . | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "flannel-bigip.labels" . | nindent 4 }}
spec:
  # Only one pod may write to the BIG-IPs, even during a rollout.
  replicas: 1
  strategy: { type: Recreate }
  selector:
    matchLabels:
      {{- include "flannel-bigip.selectorLabels" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- $selectorLabels := include "flannel-bigip.selectorLabels" . | fromYaml }}
        {{- merge $selectorLabels (include "flannel-bigip.customPodLabels" . | fromYaml) | toYaml | nindent 8 }}
      annotations:
        # Restarts the pod when the site file or the CA changes.
        checksum/site: {{ include "flannel-bigip.siteData" . | sha256sum | quote }}
        {{- with omit (.Values.podAnnotations | default dict) "checksum/site" }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      serviceAccountName: {{ include "flannel-bigip.serviceAccountName" . | quote }}
      {{- include "flannel-bigip.podSettings" . | nindent 6 }}
      {{- with .Values.affinity }}
      affinity:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      containers:
        - name: watch
          {{- include "flannel-bigip.containerSettings" . | nindent 10 }}
          args:
            - watch
            {{- if not (include "flannel-bigip.hasCustomListenAddress" .) }}
            - --listen=:9756
            {{- end }}
            - --log-format=json
            {{- if not (include "flannel-bigip.hasCustomPauseFile" .) }}
            - --pause=/etc/flannel-bigip/site/paused-by-helm
            {{- end }}
            {{- with .Values.pruneAfter }}
            - --prune-after={{ . }}
            {{- end }}
            {{- with .Values.interval }}
            - --interval={{ . }}
            {{- end }}
            {{- if .Values.dryRun }}
            - --dry-run
            {{- end }}
            {{- range .Values.extraArgs }}
            - {{ quote . }}
            {{- end }}
          env:
            {{- if .Values.existingSecret }}
            - name: BIGIP_USERNAME
              valueFrom:
                secretKeyRef: { name: {{ quote .Values.existingSecret }}, key: username }
            # Unlike a flag, this variable also gives the password to commands that are run with `kubectl exec`.
            - { name: BIGIP_PASSWORD_FILE, value: {{ $passwordFile }} }
            {{- end }}
            - { name: XDG_STATE_HOME, value: /var/lib/state }
            # Makes messages about missing permissions name this chart.
            - { name: FLANNEL_BIGIP_MANAGED_BY, value: helm }
            {{- range .Values.extraEnv }}
            {{- if has .name (list "XDG_STATE_HOME" "FLANNEL_BIGIP_MANAGED_BY") }}
              {{- fail (printf "The chart already sets the variable %s. Remove it from extraEnv." .name) }}
            {{- end }}
            - {{ toJson . }}
            {{- end }}
          ports:
            - { name: metrics, containerPort: 9756 }
          livenessProbe:
            httpGet: { path: /healthz, port: metrics }
            timeoutSeconds: 20
          readinessProbe:
            httpGet: { path: "/readyz?paused=ok", port: metrics }
            timeoutSeconds: 20
          volumeMounts:
            - { name: site, mountPath: /etc/flannel-bigip/site, readOnly: true }
            {{- if .Values.existingSecret }}
            - { name: login, mountPath: {{ dir $passwordFile }}, readOnly: true }
            {{- end }}
            - { name: state, mountPath: /var/lib/state }
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - name: site
          configMap: { name: {{ include "flannel-bigip.fullname" . | quote }} }
        {{- if .Values.existingSecret }}
        - name: login
          secret:
            secretName: {{ quote .Values.existingSecret }}
            items: [{ key: password, path: password }]
        {{- end }}
        # Backups are stored here, and are deleted with the pod.
        - name: state
          emptyDir: {}
        {{- range .Values.extraVolumes }}
        {{- if or (has .name (list "site" "state")) (and $.Values.existingSecret (eq .name "login")) }}
          {{- fail (printf "The chart already has a volume named %s. Choose another name in extraVolumes." .name) }}
        {{- end }}
        {{- list . | toYaml | nindent 8 }}
        {{- end }}
{{- end }}
