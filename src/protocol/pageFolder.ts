/**
 * The folder with the monitor.sock for the server of the web page: RUN_DIR/private/page. Only root may enter `private`, but each
 * user that is already in `page` may use the socket. So root can give this one socket to a process without rights, whatever
 * `status_group` says: systemd mounts the folder for tandem-page.service, and `tandem page` enters it before it gives up root.
 */
import { chmodSync, mkdirSync } from 'node:fs'
import { join } from 'node:path'

/** Creates the folder if it is missing, and returns its path. debian/tandem-page.socket does the same. */
export function makePageFolder(runDir: string): string {
  const [outer, inner] = [join(runDir, 'private'), join(runDir, 'private', 'page')]
  mkdirSync(runDir, { recursive: true, mode: 0o755 })
  mkdirSync(inner, { recursive: true, mode: 0o700 })
  chmodSync(outer, 0o700)
  chmodSync(inner, 0o755)
  return inner
}
