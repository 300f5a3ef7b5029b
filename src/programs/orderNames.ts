/** Tells the calls for which orders.ts is enough. It only finds the name of the command: commander reads the call. */

export const orderNames: readonly string[] = [
  ...['move', 'takeover', 'standby', 'unstandby', 'stop', 'start', 'clear'],
  ...['disarm', 'arm', 'maintenance', 'fence', 'reload', 'switchover', 'mysql'],
]

export function isOrder([first = '', ...rest]: readonly string[]): boolean {
  if (first === '--run-dir' || first === '--on') return isOrder(rest.slice(1))
  return /^--(run-dir=|on=|no-color$)/.test(first) ? isOrder(rest) : orderNames.includes(first)
}
