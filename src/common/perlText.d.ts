/** The bundles contain the text of these programs, so a running daemon needs no file that an upgrade may replace. */
declare module '*.pl' {
  const text: string
  export default text
}
