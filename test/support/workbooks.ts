/** Reads the sheets of a workbook. */

import assert from 'node:assert/strict'
import { randomUUID } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { crc32, inflateRawSync } from 'node:zlib'

/** The files of a ZIP archive, by its directory. */
export function unzip(bytes) {
  // The stage `workbooks` collects the workbooks of the tests, to open them in LibreOffice.
  const { LYRE_WORKBOOKS } = process.env
  if (LYRE_WORKBOOKS) writeFileSync(join(LYRE_WORKBOOKS, `${randomUUID()}.xlsx`), bytes)

  const files = new Map()
  let at = bytes.readUInt32LE(bytes.length - 6)
  while (bytes.readUInt32LE(at) === 0x02014b50) {
    const nameBytes = bytes.readUInt16LE(at + 28)
    const start = bytes.readUInt32LE(at + 42) + 30 + nameBytes
    const content = inflateRawSync(bytes.subarray(start, start + bytes.readUInt32LE(at + 20)))
    assert.equal(crc32(content), bytes.readUInt32LE(at + 16))
    files.set(bytes.toString('utf8', at + 46, at + 46 + nameBytes), content.toString())
    at += 46 + nameBytes
  }
  return files
}

/**
 * Each sheet as rows of cells. A date is `{ date }`, a text stays escaped, and empty cells lack.
 */
export function sheetsOf(bytes) {
  const files = unzip(bytes)
  const names = [...files.get('xl/workbook.xml').matchAll(/<sheet name="(\w+)"/g)]
  const cellOf = ([, attributes, text]) => {
    if (attributes.includes('t="inlineStr"')) return text
    if (attributes.includes('t="b"')) return text === '1'
    if (!/ s="[345]"/.test(attributes)) return Number(text)
    return { date: new Date(Math.round((text - 25_569) * 86_400_000)).toISOString().slice(0, 16) }
  }
  const rowsOf = (xml) =>
    [...xml.matchAll(/<row.*?<\/row>/gs)].map(([row]) =>
      [...row.matchAll(/<c ([^>]*)>(?:<\w[^>]*>)+([^<]*)/g)].map(cellOf),
    )
  return Object.fromEntries(
    names.map(([, name], index) => [
      name,
      rowsOf(files.get(`xl/worksheets/sheet${index + 1}.xml`)),
    ]),
  )
}
