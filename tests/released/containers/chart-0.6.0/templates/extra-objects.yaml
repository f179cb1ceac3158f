{{- range .Values.extraObjects }}
---
{{- /* Only text is a template, because objects such as alerting rules have braces of their own. */}}
{{ if kindIs "string" . }}{{ tpl . $ }}{{ else }}{{ toYaml . }}{{ end }}
{{- end }}
