/** The network for new-pair.md: a switch with a router, and a direct cable. The machines name their interfaces differently. */
import { nodes } from './machines.mjs'

export const interfaces = { alpha: { clients: 'eth0', cable: 'eth1' }, beta: { clients: 'ens18', cable: 'ens19' } }

/** @param {string} node */
export const otherThan = node => nodes.find(name => name !== node)

/** @param {string} node */
export const cableAddress = node => `10.77.1.${nodes.indexOf(node) + 1}`

/**
 * The network card of a virtual machine never loses its carrier. So it is hidden in a namespace, and the machine gets one end of a
 * veth pair in its place, which has carrier while the other end, `plug`, is up.
 * @param {string} node
 */
function wiring(node) {
  const { clients, cable } = interfaces[node]
  return `set -e
ip link set eth0 down; ip link set eth0 name ${clients}; ip link set ${clients} up
ip route replace default via 10.77.0.254
ip netns add cable
ip link set eth1 netns cable
ip -n cable link add wire up type bridge
ip -n cable link set eth1 master wire up
ip link add ${cable} address 02:4c:42:01:01:0${nodes.indexOf(node) + 1} type veth peer name plug netns cable
ip -n cable link set plug master wire
ip addr add ${cableAddress(node)}/24 brd + dev ${cable}
ip link set ${cable} up
`
}

const unit = `[Unit]
Before=network.target ssh.service
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/bin/sh /etc/wiring
[Install]
WantedBy=multi-user.target
`

/**
 * Builds the network, also after each boot. From then on the cable has carrier only while the machine at its other end has power.
 * @param {Awaited<ReturnType<typeof import('../debGuests.mjs').openGuests>>} guests
 * @returns {Promise<() => Promise<void>>} a function that ends this
 */
export async function layCable({ sh, control, sleep, until }) {
  for (const node of nodes)
    await sh(
      node,
      `set -e; echo '${wiring(node)}' >/etc/wiring; echo '${unit}' >/etc/systemd/system/wiring.service
      systemctl enable -q --now wiring; sync`,
    )
  /** For each machine, its boot and the state of its plug. */
  const plugged = new Map()
  async function plug() {
    const { nodes: machines } = await control({ command: 'status' })
    for (const { name, state, boots } of machines) {
      const wanted = machines.some(other => other.name !== name && other.state === 'off') ? 'down' : 'up'
      if (state !== 'running' || plugged.get(name) === `${boots} ${wanted}`) continue
      // This fails while the machine boots or loses its power, and is tried again.
      await sh(name, `ip -n cable link set plug ${wanted}`, { timeout: 10_000 }).then(
        () => plugged.set(name, `${boots} ${wanted}`),
        () => undefined,
      )
    }
  }
  await until('the cable', async () => plug().then(() => plugged.size === nodes.length))
  let isOver = false
  const following = (async () => {
    while (!isOver) await plug().then(() => sleep(300))
  })()
  return async () => {
    isOver = true
    await following
  }
}
