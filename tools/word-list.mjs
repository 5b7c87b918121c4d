// An ESLint rule that keeps declared names and test titles in the vocabulary of Consul, Prometheus, etcd and Node.js.
// Keys of object literals are not checked: that is where a codec spells the stored and wire names of earlier releases.

/** The words to avoid, and what to write instead. */
const replacements = {
  'answer answers answered answering unanswered': 'response, respond, result (outside DNS)',
  'question questions': 'request, query (outside DNS)',
  'authority authorities': 'CA (outside DNS)',
  'ask asks asked asking asker': 'request, query',
  'fault faults faulty mistake mistakes': 'error, failure',
  'place places placed': 'location, position, coordinate',
  'refuse refuses refused refusing refusal refusals': 'reject, deny',
  'keep keeps kept keeping keeper': 'cache, persist, retain',
  'standing standings stands': 'state, status, readiness',
  'hear hears heard unheard': 'receive, last contact',
  'founding founder founded': 'bootstrap',
  'judge judges judged': 'validate, authorize',
  'rights': 'permissions',
  'sight sights': 'result filter',
  'steward': 'leader',
  'door doors entrance entrant': 'listener, acceptor',
  'anew': 'again',
  'mend mended': 'fix, repair',
  'former': 'previous',
  'lone': 'single server',
  'gather gathers gathered gathering': 'batch, debounce, collect',
  'whoever somebody': 'the caller, the client',
  'say says said tell tells told telling': 'specify, report, log, notify',
  'began begun beginning beginnings': 'start, prefix',
  'look looks looked': 'check, poll',
  'farewell errand': 'leave, request',
}

const advice = new Map(
  Object.entries(replacements).flatMap(([words, instead]) => words.split(' ').map(word => [word, instead])),
)

/** Established terms that contain one of the words. */
const terms = /keep[_-]?alive|look(?:s|ed)?[ _-]?up|in[ _-]?place|udpAnswer|connection refused/gi

const wordsOf = text =>
  text
    .replace(terms, ' ')
    .replace(/\b(?:ECONN)?REFUSED\b/g, ' ')
    .replace(/([a-z0-9])([A-Z])/g, '$1 $2')
    .toLowerCase()
    .split(/[^a-z]+/)

const members = 'TSPropertySignature, TSMethodSignature, PropertyDefinition, MethodDefinition'

/** The option `allow` lists the words that are terms of the linted files' subject. */
export const wordList = {
  meta: { schema: [{ type: 'object', properties: { allow: { type: 'array' } } }] },
  create(context) {
    const { allow = [] } = context.options[0] ?? {}
    const check = (node, text) => {
      const word = wordsOf(text).find(word => advice.has(word) && !allow.includes(word))
      if (word !== undefined) context.report({ node, message: `"${word}" in ${text}: write ${advice.get(word)}.` })
    }
    return {
      // A capitalized member is a field of the HTTP API, which cannot be renamed.
      [`:matches(${members}) > .key[name=/^[^A-Z]/]`]: node => check(node, node.name),
      "CallExpression[callee.property.name='test'][arguments.length>1] > .arguments:first-child": node =>
        check(node, context.sourceCode.getText(node)),
      'Program:exit'() {
        for (const { variables } of context.sourceCode.scopeManager.scopes)
          for (const { name, defs } of variables)
            if (defs.length > 0 && defs[0].type !== 'ImportBinding') check(defs[0].name, name)
      },
    }
  },
}
