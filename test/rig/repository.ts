/** A repository of apt with later versions of Debian's own packages. */
import type { Hosts } from './host.ts'

export async function openRepository({ alpha, beta, gamma, common, deb }: Hosts) {
  const source = `deb [trusted=yes] file:${common}/repository ./`
  await gamma.run(`mkdir -p ${common}/repository; chmod 755 ${common}; : >${common}/repository/Packages`)
  for (const host of [alpha, beta, gamma]) await host.run(`echo '${source}' >/etc/apt/sources.list.d/test.list`)
  let count = 0
  /**
   * @param atInstall a script that the package runs before its own.
   * @param version a program of sed for the line with its version.
   */
  return (name: string, atInstall = '', version = `s/$/+test${++count}/`) =>
    gamma.run(`cd $(mktemp -d); file=${name === 'tandem' ? deb : `$(ls /var/cache/apt/archives/${name}_*.deb)`}; dpkg-deb -R $file files
sed -i '/^Version:/${version}' files/DEBIAN/control
[ -e files/DEBIAN/postinst ] || echo '#!/bin/sh' | install /dev/stdin files/DEBIAN/postinst
sed -i '1r /dev/stdin' files/DEBIAN/postinst <<'END'\n${atInstall}\nEND
dpkg-deb -Znone -b files ${common}/repository/${name}.deb >/dev/null; rm -r "$PWD"; cd ${common}/repository
for file in *.deb; do dpkg-deb -f $file; printf 'Filename: ./%s\nSize: %s\nSHA256: %s\n\n' $file $(stat -c %s $file) $(sha256sum <$file | cut -c-64); done >Packages`)
}
