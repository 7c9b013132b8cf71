/** Samples that are stored as a list of their entries, because git keeps no dates or modes. */

import * as fs from 'node:fs'
import { dirname } from 'node:path'

/** Writes the entries of a sample below `root`. */
export function unpackSample(name: string, root: string): void {
  const list = fs.readFileSync(new URL(`../fixtures/samples/${name}`, import.meta.url), 'utf8')
  for (const line of list.trim().split('\n')) {
    const { path, target, sameAs, text, base64, mode, modifiedAt } = JSON.parse(line)
    fs.mkdirSync(dirname(root + path), { recursive: true })

    if (target !== undefined) fs.symlinkSync(target, root + path)
    else if (sameAs !== undefined) fs.linkSync(root + sameAs, root + path)
    else if (text === undefined && base64 === undefined) fs.mkdirSync(root + path, { mode })
    else {
      fs.writeFileSync(root + path, text ?? Buffer.from(base64, 'base64'), { mode })
      fs.utimesSync(root + path, 0, (modifiedAt + 0.5) / 1_000)
    }
  }
}
