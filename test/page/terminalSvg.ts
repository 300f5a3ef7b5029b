/** Draws the output of a command as a picture of a terminal. It knows the colours that `ownControls` in src/system/terminal.ts allows. */

const [fontPx, linePx, marginPx] = [14, 20, 20]
/** The usual monospace fonts are 0.6 em wide. */
const letterPx = fontPx * 0.605

const colours: Readonly<Record<string, string>> = { 31: '#ff8a7a', 32: '#4cc79a', 33: '#ffc53a' }

const escaped = (text: string): string => text.replace(/[&<>]/g, sign => `&#${sign.charCodeAt(0)};`)

export function terminalSvg(output: string): string {
  const lines = output.trimEnd().split('\n')
  let colour: string | undefined
  let weight: string | undefined
  // The pieces of a line alternate: text, the number of a control sequence, text.
  const pieceOf = (piece: string, at: number): string => {
    if (at % 2 === 1) {
      if (['0', '1', '2', '22'].includes(piece)) weight = piece
      if (piece === '0' || piece.startsWith('3')) colour = colours[piece]
      return ''
    }
    const fill = colour ?? (weight === '2' ? '#9ba7af' : undefined)
    const look = `${fill ? ` fill="${fill}"` : ''}${weight === '1' ? ' font-weight="bold"' : ''}`
    return piece && look ? `<tspan${look}>${escaped(piece)}</tspan>` : escaped(piece)
  }
  const texts = lines.map((line, row) => {
    const pieces = line.split(/\u001b\[(\d+)m/).map(pieceOf)
    return `<text x="${marginPx}" y="${marginPx + fontPx + row * linePx}" xml:space="preserve">${pieces.join('')}</text>`
  })
  const letters = Math.max(...lines.map(line => line.replace(/\u001b\[\d+m/g, '').length))
  const [width, height] = [Math.ceil(letters * letterPx) + 2 * marginPx, lines.length * linePx + 2 * marginPx]
  return `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" viewBox="0 0 ${width} ${height}">
<title>${escaped(lines[0]!.replace(/\u001b\[\d+m/g, ''))}</title>
<rect width="100%" height="100%" rx="8" fill="#0e1214"/>
<g fill="#e9edef" font-size="${fontPx}" font-family="ui-monospace, Menlo, Consolas, 'DejaVu Sans Mono', monospace">
${texts.join('\n')}
</g>
</svg>
`
}
