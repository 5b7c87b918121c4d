import {
  aList,
  anInt,
  fail,
  fixed,
  int,
  List,
  Struct,
  type Parameter,
  type Value,
} from '../../../lib/go-template/index.js'
import {
  isServeCritical,
  serveCriticalValues,
  served,
  unhealthyState,
  type InstanceHealth,
  type ServeCritical,
} from '../../../model/catalog/serve-critical.js'
import { stringField } from '../queries/catalog-values.js'
import { instanceList, withoutCritical } from '../queries/catalog.js'
import type { RenderCall } from './context.js'

const aSetting: Parameter<ServeCritical> = value =>
  isServeCritical(value)
    ? value
    : fail(`expected ${serveCriticalValues}`, 'write service "web" "any" | serveCritical "50%"')

const anInstance = (value: Value): Struct =>
  value instanceof Struct && value.type === '*dependency.HealthService'
    ? value
    : fail('expected instances', 'pass the result of service "NAME" "any"')

/** As in `service`, only a passing instance is healthy. */
function healthOf(instance: Struct): InstanceHealth {
  if (stringField(instance, 'Status') === 'passing') return 'healthy'
  const checks = instance.fields?.Checks
  const structs = checks instanceof List ? checks.items.filter(check => check instanceof Struct) : []
  return unhealthyState(
    structs.map(check => ({ id: stringField(check, 'CheckID'), status: stringField(check, 'Status') })),
  )
}

const priorityOf = (call: RenderCall, { traits }: Struct): number => anInt(traits.methods?.Priority?.(call, []))

const withPriority = ({ type, fields, traits }: Struct, priority: number): Struct =>
  new Struct(type, fields, { ...traits, methods: { ...traits.methods, Priority: fixed([], () => int(priority)) } })

/** Selects instances as `dns_config.serve_critical` does. */
export const serveCritical = fixed([aSetting, aList], (call: RenderCall, setting, list) => {
  if (withoutCritical.has(list)) fail('the list has no critical instances', 'pass the result of service "NAME" "any"')
  const { items } = list
  call.budget.spend(10 * items.length)
  const candidates = items
    .map(anInstance)
    .map(instance => ({ instance, health: healthOf(instance), priority: priorityOf(call, instance) }))
  const selected = served(candidates, setting)
  if (selected.some(({ health }) => health !== 'healthy')) call.context.servesCritical = true
  return instanceList(selected.map(({ instance, priority }) => withPriority(instance, priority)))
})
