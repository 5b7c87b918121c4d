import {
  aString,
  createCompiler,
  Dict,
  finish,
  fixed,
  int,
  List,
  Struct,
  TemplateError,
  toBytes,
  toText,
} from '../../../src/lib/go-template/index.js'

export const compile = createCompiler({
  include: fixed([aString], ({ include }, name) => include(name, undefined)),
})

const greet = fixed([aString], (_, name) => `hello ${name}`)

export const dot = new Struct(
  '*main.Data',
  {
    Name: 'web',
    Tags: new List(['b', 'a'], '[]string'),
    Meta: new Dict(Object.entries({ z: '1', a: '2' }), 'map[string]string', ''),
    Any: new Dict([['none', null]]),
    Size: new Struct('main.Size', { Width: int(3), Index: int(255, 'uint64') }),
    Nobody: new Struct('*main.Data', null),
  },
  { methods: { Greet: greet } },
)

/** Returns a template's output, or its error as `ERROR t:1:2: message (hint)`. */
export function render(text: string, options: Parameters<typeof compile>[1] = {}): string {
  try {
    return toText(finish(compile({ name: 't', bytes: toBytes(text) }, options).execute({ context: undefined, dot })))
  } catch (error) {
    if (error instanceof TemplateError) return `ERROR ${error.text}`
    throw error
  }
}
