{{/*
`helm upgrade --reuse-values` replaces values.yaml with the defaults of the installed chart. Every template must therefore
work without the values that were added after 0.5.0.
*/}}

{{/* Returns an empty string if the chart is disabled. A parent chart need not declare a condition. */}}
{{- define "flannel-bigip.isEnabled" -}}
{{- if ne (toString .Values.enabled) "false" }}true{{ end -}}
{{- end }}

{{/* The name of the release's objects. It leaves room for the suffix of the validation Job. */}}
{{- define "flannel-bigip.fullname" -}}
{{- $name := ternary .Release.Name (printf "%s-flannel-bigip" .Release.Name) (contains "flannel-bigip" .Release.Name) -}}
{{- .Values.fullnameOverride | default $name | trunc 54 | trimSuffix "-" -}}
{{- end }}

{{/* The name of objects outside the release's namespace. It differs between releases with the same name. */}}
{{- define "flannel-bigip.clusterWideName" -}}
{{ include "flannel-bigip.fullname" . }}:{{ .Release.Namespace }}
{{- end }}

{{/* Returns an empty string if the pod uses an existing service account. */}}
{{- define "flannel-bigip.createsServiceAccount" -}}
{{- if dig "create" true (.Values.serviceAccount | default dict) }}true{{ end -}}
{{- end }}

{{/* There is no fallback to the namespace's default service account, because other pods would share its permissions. */}}
{{- define "flannel-bigip.serviceAccountName" -}}
{{- $name := (.Values.serviceAccount | default dict).name -}}
{{- if not (or $name (include "flannel-bigip.createsServiceAccount" .)) -}}
  {{- fail "serviceAccount.create is false. Set serviceAccount.name to the name of an existing service account." -}}
{{- end -}}
{{- $name | default (include "flannel-bigip.fullname" .) -}}
{{- end }}

{{/* The labels of every object. The chart's own labels take precedence over commonLabels. */}}
{{- define "flannel-bigip.labels" -}}
{{- merge (include "flannel-bigip.chartLabels" . | fromYaml) (.Values.commonLabels | default dict) | toYaml -}}
{{- end }}

{{- define "flannel-bigip.chartLabels" -}}
app.kubernetes.io/name: flannel-bigip
app.kubernetes.io/instance: {{ .Release.Name | quote }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" }}
{{- end }}

{{/* Selects the pod of `watch`. The component excludes the pod of the validation Job. */}}
{{- define "flannel-bigip.selectorLabels" -}}
app.kubernetes.io/name: flannel-bigip
app.kubernetes.io/instance: {{ .Release.Name | quote }}
app.kubernetes.io/component: watch
{{- end }}

{{/* The labels that the values add to both pods. podLabels takes precedence over commonLabels. */}}
{{- define "flannel-bigip.customPodLabels" -}}
{{- mergeOverwrite (dict) (.Values.commonLabels | default dict) (.Values.podLabels | default dict) | toYaml -}}
{{- end }}

{{/* Rejects values unless the BIG-IP credentials come either from existingSecret or from extraEnv. */}}
{{- define "flannel-bigip.checkCredentials" -}}
{{- $variables := dict -}}
{{- range .Values.extraEnv }}{{ $_ := set $variables .name (or .value .valueFrom) }}{{ end -}}
{{- if hasKey $variables "BIGIP_PASSWORD" -}}
  {{- fail "The chart passes the password only as a file. Remove BIGIP_PASSWORD from extraEnv, and use existingSecret or BIGIP_PASSWORD_FILE." -}}
{{- end -}}
{{- range $name := list "BIGIP_USERNAME" "BIGIP_PASSWORD_FILE" -}}
  {{- if and $.Values.existingSecret (hasKey $variables $name) -}}
    {{- fail (printf "The chart already sets the variable %s from existingSecret. Remove the variable from extraEnv, or set existingSecret to \"\"." $name) -}}
  {{- else if not (or $.Values.existingSecret (get $variables $name)) -}}
    {{- fail "The BIG-IP credentials are missing. Set existingSecret, or set both BIGIP_USERNAME and BIGIP_PASSWORD_FILE in extraEnv." -}}
  {{- end -}}
{{- end -}}
{{- end }}

{{/* The repository may end with a tag or a digest. A colon before the last slash belongs to the registry's port. */}}
{{- define "flannel-bigip.image" -}}
{{- with .Values.image -}}
{{- if .digest -}}
{{ regexReplaceAll "@.*$" .repository "" }}@{{ .digest }}
{{- else if .tag -}}
{{ regexReplaceAll "(@[^/]+)?:[^/]+$" .repository "" }}:{{ .tag }}
{{- else if regexMatch ":[^/]+$" .repository -}}
{{ .repository }}
{{- else -}}
{{ .repository }}:{{ $.Chart.AppVersion }}
{{- end -}}
{{- end -}}
{{- end }}

{{/* Returns an empty string unless extraArgs names a listen address, which then replaces the chart's. */}}
{{- define "flannel-bigip.hasCustomListenAddress" -}}
{{- range .Values.extraArgs }}{{ if regexMatch "^--listen(=|$)" . }}true{{ end }}{{ end -}}
{{- end }}

{{/* Returns an empty string unless extraArgs names a pause file, which then replaces the chart's. */}}
{{- define "flannel-bigip.hasCustomPauseFile" -}}
{{- range .Values.extraArgs }}{{ if regexMatch "^--pause(=|$)" . }}true{{ end }}{{ end -}}
{{- end }}

{{/* The pod settings that `watch` and the validation Job share. */}}
{{- define "flannel-bigip.podSettings" -}}
{{- $securityContext := dict "runAsNonRoot" true "seccompProfile" (dict "type" "RuntimeDefault") -}}
{{- range $key, $value := .Values.podSecurityContext -}}
  {{- $_ := set $securityContext $key $value -}}
{{- end -}}
# By default, the user and fsGroup are omitted, because OpenShift assigns its own. Elsewhere, the image's user applies.
securityContext:
  {{- toYaml $securityContext | nindent 2 }}
enableServiceLinks: false
{{- range $key := list "imagePullSecrets" "priorityClassName" "nodeSelector" "tolerations" }}
{{- with get $.Values $key }}
{{ toYaml (dict $key .) }}
{{- end }}
{{- end }}
{{- end }}

{{/* The container settings that `watch` and the validation Job share. */}}
{{- define "flannel-bigip.containerSettings" -}}
{{- $securityContext := dict "allowPrivilegeEscalation" false "readOnlyRootFilesystem" true "capabilities" (dict "drop" (list "ALL")) -}}
image: {{ include "flannel-bigip.image" . | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
# Every command finds flannel-bigip.yaml in its working directory.
workingDir: /etc/flannel-bigip/site
securityContext:
  {{- mergeOverwrite $securityContext (.Values.securityContext | default dict) | toYaml | nindent 2 }}
{{- with .Values.resources }}
resources:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}
