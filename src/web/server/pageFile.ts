/** The built page, as scripts/buildPage.mjs has written it. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'

export interface PageFile {
  readonly html: Buffer
  readonly gzipped: Buffer
  /** For the header ETag, with its quotes. */
  readonly tag: string
  /** The Content-Security-Policy that the page names. */
  readonly policy: string
}

/** Throws if a file is missing. */
export function readPageFile(folder: string): PageFile {
  const html = readFileSync(join(folder, 'page.html'))
  const gzipped = readFileSync(join(folder, 'page.html.gz'))
  const [, policy = ''] = /"Content-Security-Policy" content="([^"]*)"/.exec(html.toString('latin1', 0, 1_000)) ?? []
  // A gzip file ends with the checksum and the length of its content. That saves the memory for the module node:crypto.
  return { html, gzipped, tag: `"${gzipped.subarray(-8).toString('hex')}"`, policy }
}
