import { anyValue, aString, fixed, variadic, type Functions } from '../../../lib/go-template/index.js'
import { parseJson, toJson } from '../formats/json.js'
import { toToml } from '../formats/toml.js'
import { toYaml } from '../formats/yaml-encode.js'
import { parseYaml } from '../formats/yaml-parse.js'
import { catalogFunctions } from './catalog.js'
import { collectionFunctions } from './collections.js'
import type { RenderCall, RenderContext } from './context.js'
import { machineFunctions } from './machine.js'
import { numberFunctions } from './numbers.js'
import { regexFunctions } from './regexes.js'
import { serveCritical } from './serve-critical.js'
import { stringFunctions } from './strings.js'

const json = (isPretty: boolean, escapesHtml: boolean) =>
  fixed([anyValue], ({ budget }, value) => toJson(value, { isPretty, escapesHtml }, budget))

/** The functions of consul-template. */
export const templateFunctions: Functions<RenderContext> = {
  ...catalogFunctions,
  ...machineFunctions,
  ...collectionFunctions,
  ...numberFunctions,
  ...stringFunctions,
  ...regexFunctions,
  serveCritical,
  scratch: fixed([], ({ context }: RenderCall) => context.scratch),
  executeTemplate: variadic(anyValue, [1, 2], ({ include }, [name, dot]) => include(aString(name), dot)),
  parseJSON: fixed([aString], ({ budget }, text) => parseJson(text, budget)),
  parseYAML: fixed([aString], ({ budget }, text) => parseYaml(text, budget)),
  toJSON: json(false, true),
  toJSONPretty: json(true, true),
  toUnescapedJSON: json(false, false),
  toUnescapedJSONPretty: json(true, false),
  toYAML: fixed([anyValue], ({ budget }, value) => toYaml(value, budget)),
  toTOML: fixed([anyValue], ({ budget }, value) => toToml(value, budget)),
}

/** The functions of consul-template that muster leaves out. */
export const unsupportedFunctions =
  /^(?:plugin|writeToFile|sprig_\w+|spew_\w+|secrets?|pkiCert|nomad[A-Z]\w*|connect|caRoots|caLeaf|peerings|partitions|(?:ex|im)portedServices)$/
