import { linkTo } from '../route.js'

/** Links a position such as `conf/web3.json:4` or `conf/web3.json:4:7` to that line. */
export function OriginLink({ origin }: { readonly origin: string }) {
  const [, file = origin, line] = /^(.*?):(\d+)(?::\d+)?$/.exec(origin) ?? []
  return (
    <a href={linkTo(['files'], { file, line })}>
      <code>{origin}</code>
    </a>
  )
}
