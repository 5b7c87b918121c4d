/** The API reports maintenance mode as a critical check. The UI shows it as a state of its own. */
export type HealthState = 'passing' | 'warning' | 'critical' | 'maintenance'
