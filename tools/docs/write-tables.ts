// `npm run tables`: writes the pages of the reference that are generated from the code.

import { writeFileSync } from 'node:fs'
import { generatedPages } from './tables.ts'

for (const [path, text] of await generatedPages()) writeFileSync(path, text)
