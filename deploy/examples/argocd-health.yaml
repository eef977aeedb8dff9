# Teaches Argo CD the health of a TrainingJob, by the conditions that Helm and Flux read too.
#   kubectl patch configmap argocd-cm -n argocd --patch-file deploy/examples/argocd-health.yaml
data:
  resource.customizations.health.fathom.dev_TrainingJob: |
    if obj.status == nil or obj.status.observedGeneration ~= obj.metadata.generation then
      return {status = "Progressing", message = "the operator has not seen this spec yet"}
    end
    local holds = {}
    for _, condition in ipairs(obj.status.conditions or {}) do
      if condition.status == "True" then
        holds[condition.type] = condition.message or ""
      end
    end
    if holds.Stalled then
      return {status = "Degraded", message = holds.Stalled}
    elseif holds.Reconciling then
      return {status = "Progressing", message = holds.Reconciling}
    elseif holds.Suspended then
      return {status = "Suspended", message = holds.Suspended}
    end
    return {status = "Healthy", message = obj.status.message}
