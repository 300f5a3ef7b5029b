/** How the kernel and fstab write the paths of mounts. */

/** Decodes escapes such as \040 (a blank). In mountinfo and fstab, a special character is a backslash and three octal digits. */
export function unescapeOctal(text: string): string {
  return text.replace(/\\([0-3][0-7]{2})/g, (_, digits: string) => String.fromCharCode(Number.parseInt(digits, 8)))
}
