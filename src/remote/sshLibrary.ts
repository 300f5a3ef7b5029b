/** What Tandem uses of node-ssh and of ssh2, on which node-ssh is built. The build makes a bundle of its own of this file. */
import ssh2 from 'ssh2'

export { NodeSSH } from 'node-ssh'
export const { parseKey } = ssh2.utils
