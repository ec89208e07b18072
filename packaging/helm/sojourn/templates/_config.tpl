{{/* files/sojourn.toml with the values applied. From three replicas up, it must not depend on them, or scaling would restart every pod. */}}
{{- define "sojourn.config" -}}
{{- $config := tpl (.Files.Get "files/sojourn.toml") . | fromToml }}
{{- $_ := set $config.secrets "key_file" "/keys/secrets.key" }}

{{- with .Values.backup }}
{{- $_ := set $config "backup" (dict "credentials" .credentials "every_seconds" .everySeconds "keep_days" .keepDays) }}
{{- if .to }}{{ $_ := set $config.backup "to" .to }}{{ end }}
{{- if .keySecret }}{{ $_ := set $config.backup "key_file" "/backup-key/backup.key" }}{{ end }}
{{- end }}

{{- /* Without an Ingress, people reach the console through `kubectl port-forward`. */}}
{{- $_ := set $config.listen "console_url" (printf "https://%s" (.Values.ingress.console.host | default "localhost:7411")) }}
{{- with .Values.ingress.public.host }}{{ $_ := set $config.listen "public_url" (printf "https://%s" .) }}{{ end }}

{{- range $section, $settings := mergeOverwrite $config .Values.config }}
[{{ $section }}]
{{- range $key, $value := $settings }}
{{ $key }} = {{ include "sojourn.tomlValue" $value }}
{{- end }}
{{- end }}
{{- end }}

{{/* Helm's toToml would write the integers of a values file as floats. */}}
{{- define "sojourn.tomlValue" -}}
{{- $items := list }}
{{- if kindIs "map" . }}
  {{- range $key, $value := . }}
    {{- $items = append $items (printf "%s = %s" (toRawJson $key) (include "sojourn.tomlValue" $value)) }}
  {{- end }}
  {{- printf "{ %s }" (join ", " $items) }}
{{- else if kindIs "slice" . }}
  {{- range . }}{{ $items = append $items (include "sojourn.tomlValue" .) }}{{ end }}
  {{- printf "[%s]" (join ", " $items) }}
{{- else }}
  {{- toRawJson . }}
{{- end }}
{{- end }}
