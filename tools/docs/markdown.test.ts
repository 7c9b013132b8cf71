import t from 'tap'
import { formatMarkdown } from './markdown.ts'

const WORDS = 'word '.repeat(19)

t.test('a paragraph is wrapped at 100 columns, but never within a command', async (t) => {
  t.equal(formatMarkdown(`${WORDS}fits. Next\nline\n`), `${WORDS}fits.\nNext line\n`)
  t.equal(formatMarkdown(`${WORDS}\`a --b\`\n`), `${WORDS.trim()}\n\`a --b\`\n`)
})

t.test('blocks of code stay as they are, and cells are not aligned', async (t) => {
  const block = `\`\`\`md\n\n  *  ${WORDS}${WORDS}end\n\n\`\`\`\n`
  const table = `| A | B |\n| - | - |\n| ${WORDS}${WORDS}| b |\n`
  t.equal(formatMarkdown(`${block}\n${table}`), `${block}\n${table}`)
})
