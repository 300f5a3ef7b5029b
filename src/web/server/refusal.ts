/** Which requests the server refuses before it looks at their path. */
import type { IncomingHttpHeaders } from 'node:http'
import { isIP } from 'node:net'

export interface HttpRefusal {
  readonly code: number
  readonly text: string
}

/** @param names the host names under which the page is opened, in lower case. Addresses and `localhost` are always accepted. */
export function refusalOf(
  method: string | undefined,
  headers: IncomingHttpHeaders,
  names: readonly string[],
): HttpRefusal | undefined {
  if (method !== 'GET' && method !== 'HEAD')
    return { code: 405, text: 'This page is read-only: only GET and HEAD are allowed.' }
  if (headers['transfer-encoding'] !== undefined || Number(headers['content-length'] ?? 0) !== 0)
    return { code: 400, text: 'A request must not have a body.' }
  // A foreign site can point its own name at 127.0.0.1 (DNS rebinding). Its scripts could then read the page in the browser of an
  // administrator. Such requests carry the name of that site.
  const [, address, plain] =
    /^(?:\[([\da-f:.]+)\]|([\w.-]+?)\.?)(?::\d*)?$/.exec(headers.host?.toLowerCase() ?? '') ?? []
  const name = address ?? plain
  if (name === undefined) return { code: 400, text: 'The header Host is missing or wrong.' }
  if (isIP(name) === 0 && name !== 'localhost' && !names.includes(name))
    return {
      code: 421,
      text: `This page is not served under the name ${name}. Open it by its address, or start its server with: --allow-host ${name}`,
    }
  // Other sites cannot read the answers, but they could use up the connections. Links from them work.
  if (headers['sec-fetch-site'] === 'cross-site' && headers['sec-fetch-dest'] !== 'document')
    return { code: 403, text: 'Other sites can link to this page, but cannot load it.' }
  return undefined
}
