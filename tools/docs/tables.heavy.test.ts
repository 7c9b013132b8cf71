import { readFileSync } from 'node:fs'
import t from 'tap'
import { generatedPages } from './tables.ts'

t.test('the generated pages are current; if not, run: npm run tables', async (t) => {
  for (const [path, text] of await generatedPages()) t.equal(readFileSync(path, 'utf8'), text, path)
})
