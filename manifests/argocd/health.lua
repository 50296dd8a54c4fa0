-- Argo CD's health check for krop's blueprints, and for the instances of any blueprint. docs/consumers/gitops.md says how to install it.
-- It needs none of the libraries that useOpenLibs opens.

local conditions = {}
for _, condition in ipairs((obj.status or {}).conditions or {}) do
  conditions[condition.type] = condition
end

local function health(status, condition)
  return { status = status, message = condition.message or "" }
end

local function holds(condition)
  return condition ~= nil and condition.status == "True"
end

local ready = conditions.Ready or {}
if obj.metadata.deletionTimestamp ~= nil then
  return health("Progressing", ready)
end
for _, name in ipairs({ "Progressing", "Ready", "RolledOut" }) do
  local condition = conditions[name] or {}
  if (condition.reason == "Paused" or condition.reason == "RolloutPaused") and not holds(conditions.Stalled) then
    return health("Suspended", condition)
  end
end
-- Unlike status.observedGeneration, no blueprint can replace this field.
if ready.observedGeneration ~= obj.metadata.generation then
  return { status = "Progressing", message = "krop has not acted on the latest change yet" }
end
if holds(conditions.Stalled) then
  return health("Degraded", conditions.Stalled)
end
if holds(conditions.Reconciling) then
  return health("Progressing", conditions.Reconciling)
end
return health(holds(ready) and "Healthy" or "Progressing", ready)
