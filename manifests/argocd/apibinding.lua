-- Argo CD's health check for kcp's APIBindings. It holds back later sync waves until the API is bound.

local message = "kcp has not bound the API yet"
local status = obj.status or {}
for _, condition in ipairs(status.conditions or {}) do
  if condition.type == "Ready" then
    if condition.status == "True" and status.phase == "Bound" then
      return { status = "Healthy", message = "" }
    end
    message = condition.message or message
  end
end
return { status = "Progressing", message = message }
