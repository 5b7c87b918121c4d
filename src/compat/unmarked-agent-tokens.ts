interface ListedToken {
  readonly Description: string
  readonly CreateTime: string
}

/** Milliseconds within which one run of `acl agent-tokens` created all its tokens. */
const oneRun = 10_000

/**
 * The tokens that `acl agent-tokens` of release 690de368 created for a node, by kind. Their descriptions name no
 * datacenter, so none is returned when there are several. A hand-made token may have the description `agent NODE` too,
 * so a token counts only if it was created together with the DNS token.
 */
export async function unmarkedAgentTokens<Token extends ListedToken>(
  tokens: readonly Token[],
  node: string,
  datacenters: () => Promise<readonly string[]>,
): Promise<Readonly<Record<'agent' | 'config_file_service_registration' | 'dns', readonly Token[]>>> {
  const found = tokens.filter(({ Description }) => Description === `DNS of ${node}`)
  const dns = found.length > 0 && (await datacenters()).length === 1 ? found : []
  const described = (description: string): readonly Token[] =>
    tokens.filter(
      ({ Description, CreateTime }) =>
        Description === description
        && dns.some(other => Math.abs(Date.parse(other.CreateTime) - Date.parse(CreateTime)) < oneRun),
    )
  return {
    agent: described(`agent ${node}`),
    config_file_service_registration: described(`services in the files of ${node}`),
    dns,
  }
}
