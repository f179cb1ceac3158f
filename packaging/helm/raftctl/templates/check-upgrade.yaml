{{- $cluster := include "raftctl.cluster" . | fromJson }}
{{- /* Helm applies one object after the other, and keeps them if a later one is refused. These checks come before all. */}}
{{- if .Release.IsUpgrade }}
{{- range (lookup "apps/v1" "StatefulSet" .Release.Namespace "").items }}
  {{- /* A parent chart may have this chart several times, under different aliases. */}}
  {{- $annotations := .metadata.annotations | default dict }}
  {{- if and (eq (get $annotations "meta.helm.sh/release-name") $.Release.Name) (eq (get $annotations "raftctl/chart") $.Chart.Name) }}
    {{- $running := dig "annotations" "raftctl/cluster" .metadata.name .spec.template.metadata }}
    {{- if or (ne .metadata.name $cluster.name) (ne $running $cluster.settings.cluster) }}
      {{- fail (printf "this release runs the cluster %s in the StatefulSet %s, and cannot keep its data as the cluster %s in the StatefulSet %s; repeat the values of the release, or install another release" $running .metadata.name $cluster.settings.cluster $cluster.name) }}
    {{- end }}

    {{- $isScaled := ne (int .spec.replicas) (int $cluster.count) }}
    {{- if and $isScaled (not $cluster.given.nodes) }}
      {{- fail (printf "this release has %v replicas, but the values have no `nodes`; repeat the values of the release, or set config.nodes" .spec.replicas) }}
    {{- end }}
    {{- $configMap := dig "annotations" "raftctl/config-map" .metadata.name .spec.template.metadata }}
    {{- $file := lookup "v1" "ConfigMap" $.Release.Namespace $configMap | dig "data" "cluster.yaml" "{}" | fromYaml }}
    {{- if and (omit $file "cluster" "nodes" | values | compact) (not $cluster.given) }}
      {{- fail "this release has settings, but the values have neither config nor clusterFile; repeat the values of the release, or set config.nodes to drop the settings" }}
    {{- else if and $file.clients (not (hasKey $cluster.settings "clients")) }}
      {{- fail "this release has clients, but the settings have no `clients`, so those would keep their access; to remove all, set `clients: {}`" }}
    {{- end }}

    {{- $claim := (first .spec.volumeClaimTemplates).spec }}
    {{- $size := $claim.resources.requests.storage }}
    {{- if ne (include "raftctl.number" $size) (include "raftctl.number" $.Values.storageSize) }}
      {{- fail (printf "Kubernetes cannot change storageSize; keep %v, and raise the size in each volume claim instead" $size) }}
    {{- else if ne (get $claim "storageClassName") ($.Values.storageClass | default "") }}
      {{- fail (printf "Kubernetes cannot change storageClass; keep %q" (get $claim "storageClassName")) }}
    {{- end }}

    {{- /* Once every pod has run a release, the log has its entry version. An image without a version is not judged. */}}
    {{- $firstReleases := dict "16" "0.5.0" }}
    {{- $status := .status | default dict }}
    {{- $isRolledOut := and $status.readyReplicas (eq $status.currentRevision $status.updateRevision) (eq (int $status.observedGeneration) (int .metadata.generation)) }}
    {{- $present := include "raftctl.versionOf" (first .spec.template.spec.containers).image | default $.Chart.AppVersion }}
    {{- $wanted := include "raftctl.versionOf" (include "raftctl.image" $) }}
    {{- range $entryVersion, $first := $firstReleases }}
      {{- if and $isRolledOut $wanted (semverCompare (print ">=" $first) $present) (semverCompare (print "<" $first) ($wanted | default $first)) }}
        {{- fail (printf "raftctl %s cannot read the data of this release, whose log has entry version %s; use %s or newer, or restore a backup from before that release in a new deployment, as in docs/emergencies/restore-a-backup.md" $wanted $entryVersion $first) }}
      {{- end }}
    {{- end }}
    {{- range $version := list $present ($wanted | default $.Chart.AppVersion) }}
      {{- if semverCompare "<0.6.0" $version }}
        {{- fail (printf "raftctl %s does not work with this chart; go one version at a time, through the chart and the image of 0.6.0" $version) }}
      {{- end }}
    {{- end }}

    {{- $manager := include "raftctl.otherManager" (dict "root" $ "set" . "field" "replicas") }}
    {{- if and $isScaled $manager (not $.Values.forceConflicts) }}
      {{- fail (printf "%s has scaled the StatefulSet to %v replicas, so Kubernetes would refuse %v from Helm; add --force-conflicts --set forceConflicts=true" $manager .spec.replicas $cluster.count) }}
    {{- end }}
    {{- $manager = include "raftctl.otherManager" (dict "root" $ "set" . "field" "image") }}
    {{- if and (ne (first .spec.template.spec.containers).image (include "raftctl.image" $)) $manager (not $.Values.forceConflicts) }}
      {{- fail (printf "%s has set the image, so Kubernetes would refuse another one from Helm; add --force-conflicts --set forceConflicts=true" $manager) }}
    {{- end }}
  {{- end }}
{{- end }}

{{- /* The account may have the secrets for the registry. */}}
{{- $account := empty (lookup "v1" "ServiceAccount" .Release.Namespace $cluster.account) | ternary "default" $cluster.account }}
{{- $annotations := dict "helm.sh/hook" "pre-upgrade" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" "raftctl/file" $cluster.text }}
{{- $env := list (dict "name" "RAFTCTL_HOME" "value" "/tmp/home") (dict "name" "NAMESPACE" "value" .Release.Namespace) }}
# This pod tries the new file with the new image before a node stops for them.
{{ include "raftctl.hookPod" (dict "root" . "component" "check" "account" $account "annotations" $annotations "env" $env) }}
      command: [raftctl, config, view, --file, /etc/raftctl/cluster.yaml]
  automountServiceAccountToken: false
  volumes:
    - {name: tmp, emptyDir: {}}
    - name: config
      downwardAPI:
        items: [{path: cluster.yaml, fieldRef: {fieldPath: "metadata.annotations['raftctl/file']"}}]
{{- end }}
