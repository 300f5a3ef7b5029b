/** The systems whose real ssh, sshd and sudo the tests of the login use: this host, and a Debian 13 in a folder. */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { debianTree, run } from '../../../scripts/debSystem.mjs'

/** A Debian 13 with OpenSSH 10.0, with sudo-rs as its sudo, and with other shells. The folder is made once and reused. */
export const debian13 = (): string =>
  // fish would install Python, and openssh-tests much more. Of the latter, the tests need the FIDO token in software.
  debianTree(
    'tandem-login-trixie',
    'trixie',
    `apt-get install -y -q --no-install-recommends openssh-server sudo-rs tcsh libpcre2-32-0
    cd /tmp; apt-get download fish fish-common openssh-tests
    for deb in *.deb; do dpkg-deb -x $deb /; done
    ln -s /usr/bin/sudo-rs /usr/local/bin/sudo`,
  )

/** Fills `folder` with scripts that run the ssh programs of `tree` on this host, with the libraries of that tree. */
export function clientsOf(tree: string, folder: string): void {
  mkdirSync(folder)
  for (const name of ['ssh', 'ssh-add', 'ssh-keygen']) {
    const libraries = run('sh', ['-c', 'dirname "$1"/usr/lib/*/libc.so.6', 'sh', tree]).trim()
    const start = `exec ${libraries}/ld-linux*.so.? --library-path ${libraries} --argv0 ${folder}/${name}`
    writeFileSync(join(folder, name), `#!/bin/sh\n${start} ${tree}/usr/bin/${name} "$@"\n`, { mode: 0o755 })
  }
}
