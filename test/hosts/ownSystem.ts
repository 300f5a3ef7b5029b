/** Makes a simulated host look like a server of its own: the usual paths, the command `tandem`, and a real sshd. */
import { type NodeTestbed, runIn, type TestNode } from '../integration/nodeTestbed.ts'

/** Runs shell commands on the host, and fails at the first one that fails. `args` are $1, $2, ... */
export const shell = (node: TestNode, script: string, ...args: string[]): Promise<string> =>
  runIn(node.host, ['sh', '-ec', script, 'sh', ...args], 60_000)

/** Creates or replaces a file of the host. Call `ownSystem` first. */
export const put = (node: TestNode, path: string, text: string, mode = '644'): Promise<string> =>
  shell(node, 'printf %s "$1" | install -D -m "$2" /dev/stdin "$3"', text, mode, path)

/**
 * Gives the host its own /etc, /root, /usr and /var until its next boot, so that its changes do not reach this machine. Also installs the
 * command `tandem` with its usual folders, and adds the address 10.0.0.N, where N is the number of the host.
 */
export async function ownSystem(testbed: NodeTestbed, node: TestNode): Promise<void> {
  const script = `
    chmod 755 "$1"
    for top in etc root usr var; do
      mkdir -p /run/own/$top /run/own/$top.work
      mount -t overlay overlay -o lowerdir=/$top,upperdir=/run/own/$top,workdir=/run/own/$top.work /$top
    done
    # Each command over ssh runs this file. On a developer's machine it can wait a minute for a lock, for example that of pyenv.
    rm -f /root/.bashrc
    mkdir -p /run/tandem /etc/ha.d
    mount --bind "$5" /etc/ha.d
    mount --bind "$2" /run/tandem
    # The Node.js of the test may be in a home folder that the users of the recipe cannot read.
    touch /run/own/node
    mount --bind "$3" /run/own/node
    ip addr add 10.0.0.$4/24 brd + dev eth0`
  await shell(
    node,
    script,
    testbed.dir,
    node.runDir,
    process.execPath,
    node.host.address.split('.')[3]!,
    node.configDir,
  )
  await put(node, '/usr/sbin/tandem', `#!/bin/sh\nexec /run/own/node ${testbed.dist}/tandem.cjs "$@"\n`, '755')
}

/** Starts Debian's sshd with its usual configuration and a new host key. Call `ownSystem` first. */
export const startSshd = (node: TestNode): Promise<string> =>
  shell(
    node,
    `rm -f /etc/ssh/ssh_host_*
    ssh-keygen -q -t ed25519 -N '' -f /etc/ssh/ssh_host_ed25519_key
    mkdir /run/sshd
    /usr/sbin/sshd`,
  )
