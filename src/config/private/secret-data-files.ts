/**
 * Whether a file of the data directory holds secrets, which 0.3.0 could publish as a key. Other files there may be the
 * user's own values, whose keys must not be deleted.
 * @param name the path within the data directory, with `/` as its separator
 */
export const isSecretDataFile = (name: string): boolean =>
  /^(?:acl-tokens\.json|(?:cluster|probe)-key|dns-views\.jsonl|serf\/local\.keyring|store\/data\.mdb)$/.test(name)
  || /^(?:etcd\/.+|config\/last-good(?:-templates)?|(?:registered|checks\/state)\/journal)$/.test(name)
