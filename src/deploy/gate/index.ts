export { CheckObserver } from './check-observer.js'
export { GateRunner } from './gate-runner.js'
