/** The commands with which an administrator starts and stops the two cluster managers. */

export const advice = (hasSystemd: boolean) =>
  hasSystemd
    ? {
        startHeartbeat: 'systemctl enable --now heartbeat',
        startTandem: 'systemctl enable --now tandemd',
        stopTandem: 'systemctl disable --now tandemd',
      }
    : {
        startHeartbeat: 'update-rc.d heartbeat enable && /etc/init.d/heartbeat start',
        startTandem: 'setsid -f tandemd >>/var/log/tandemd.log 2>&1',
        stopTandem: 'pkill -f tandemd.cjs; pidwait -f tandemd.cjs',
      }
