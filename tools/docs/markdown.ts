/**
 * Formats Markdown with dprint. Its plugin is WebAssembly, so one package serves every system, and
 * no script has to run at its installation.
 */

import { readFileSync } from 'node:fs'
import { createFromBuffer } from '@dprint/formatter'
import { getPath } from '@dprint/markdown'
import { WIDTH } from '../comments/wrap.ts'

const formatter = createFromBuffer(readFileSync(getPath()))
formatter.setConfig(
  { lineWidth: WIDTH },
  {
    textWrap: 'always',
    emphasisKind: 'asterisks',
    // Readers and tests search for a command within one line.
    wrapCodeSpans: false,
    // The package ships the pages, and aligned columns would fill them with spaces.
    'table.cellPadding': 'space',
    // Tests compare blocks of code with files and with the output of programs.
    'codeBlock.skipFormat': true,
    'codeBlock.preserveIndentation': true,
    'codeBlock.preserveBlankLines': true,
  },
)

export function formatMarkdown(text: string): string {
  return formatter.formatText({ filePath: 'page.md', fileText: text })
}
