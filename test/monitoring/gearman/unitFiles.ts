/**
 * Lets the stand-in for systemctl run the real unit files. It knows the settings Environment, EnvironmentFile, User, RuntimeDirectory,
 * ExecStartPre, ExecStart, Type=forking with PIDFile, and Restart=always. Output goes to /run/units/UNIT.log.
 */
export const unitFiles = {
  before: `mkdir -p /run/units
    setting() { sed -n "s/^$1=//p" "$file" | sed 's/[$][$]/$/g'; }
    main() { cat "$(setting PIDFile | grep -s . | { [ "$(setting Type)" = forking ] && cat; } || echo "$state.pid")" 2>/dev/null; }`,
  each: `state=/run/units/$unit name=$(echo "$unit" | sed 's/@.*/@/').service
    file=$(ls "/etc/systemd/system/$name" "/usr/lib/systemd/system/$name" 2>/dev/null | head -n 1)`,
  properties: { LoadState: '[ -n "$file" ] && echo loaded || echo not-found' },
  runs: '[ -e "$state.on" ] && kill -0 "$(main)" 2>/dev/null',
  start: `[ -n "$file" ] || return
    runs && return
    touch "$state.on"
    (
      set -a
      eval "$(setting Environment | sed 's/^/export /')"
      for one in $(setting EnvironmentFile); do [ ! -e "\${one#-}" ] || . "\${one#-}"; done
      user=$(setting User | grep . || echo root)
      for one in $(setting RuntimeDirectory); do install -d -o "$user" "/run/$one"; done
      eval "$(setting ExecStartPre | sed 's/^-//')" || exit
      line="exec setsid setpriv --reuid $user --regid $(id -g "$user") --init-groups $(setting ExecStart)"
      while [ -e "$state.on" ]; do
        sh -c 'echo $$ >"$0" && eval "$1"' "$state.pid" "$line"
        [ "$(setting Type)" != forking ] && [ "$(setting Restart)" = always ] || break
        sleep 0.5
      done
    ) </dev/null >>"$state.log" 2>&1 &
    for _ in $(seq 200); do runs && return || sleep 0.1; done
    return 1`,
  stop: `runs && pid=$(main) && rm "$state.on" || return 0
    kill "$pid"
    while kill -0 "$pid" 2>/dev/null; do sleep 0.05; done`,
}
