export const autopilotPath = '/v1/operator/autopilot/configuration'
