/**
 * The times of ha.cf while Tandem and keepalived hand over. They give a lease of 8 s by lifetime, which outlasts a slow start or the
 * kill of tandemd, and the other node waits longer than a step takes. Does no I/O.
 */
const commentPrefix = '#tandem-migrate# '
const ending = ' # only while "tandem migrate" works'
export const calmDeadtimeS = 10
const calmLines = ['keepalive 250ms', 'warntime 2', `deadtime ${calmDeadtimeS}`, 'initdead 60']

export const withoutCalmTimes = (haCf: string): string =>
  haCf
    .split('\n')
    .filter(line => !line.endsWith(ending))
    .map(line => (line.startsWith(commentPrefix) ? line.slice(commentPrefix.length) : line))
    .join('\n')

export const withCalmTimes = (haCf: string): string =>
  [
    ...calmLines.map(line => line + ending),
    ...withoutCalmTimes(haCf)
      .split('\n')
      .map(line => (/^\s*(keepalive|warntime|deadtime|initdead|deadping)\b/i.test(line) ? commentPrefix + line : line)),
  ].join('\n')
