/**
 * The times of ha.cf while Tandem and keepalived hand over. They give a lease of 8 s by lifetime, which outlasts a slow start or the
 * kill of tandemd, and the other node waits longer than a step takes. Does no I/O.
 */
const commentPrefix = '#tandem-migrate# '
const ending = ' # only while "tandem migrate" works'
export const handOverDeadtimeS = 10
const handOverLines = ['keepalive 250ms', 'warntime 2', `deadtime ${handOverDeadtimeS}`, 'initdead 60']

export const withoutHandOverTimes = (haCf: string): string =>
  haCf
    .split('\n')
    .filter(line => !line.endsWith(ending))
    .map(line => (line.startsWith(commentPrefix) ? line.slice(commentPrefix.length) : line))
    .join('\n')

export const withHandOverTimes = (haCf: string): string =>
  [
    ...handOverLines.map(line => line + ending),
    ...withoutHandOverTimes(haCf)
      .split('\n')
      .map(line =>
        /^\s*(keepalive|warntime|deadtime|initdead|lone_start|deadping)\b/i.test(line) ? commentPrefix + line : line,
      ),
  ].join('\n')
