/** Cuts a text that arrives in pieces into lines. `readline` would keep a line of any length. */

/** Returns a function for each piece. What it has of a line beyond `mostCharacters` goes to `tooLong`, and is dropped. */
export function lineSplitter(
  mostCharacters: number,
  take: (line: string) => void,
  tooLong: (text: string) => void,
): (piece: string) => void {
  let rest = ''
  return piece => {
    const lines = piece.split('\n')
    lines[0] = rest + lines[0]
    rest = lines.at(-1)!.length > mostCharacters ? '' : lines.pop()!
    for (const line of lines) line.length > mostCharacters ? tooLong(line) : take(line)
  }
}
