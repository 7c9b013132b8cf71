// tsc copies package.json to dist-tools/fuzz/, so `#built` is looked up there. A link leads to the
// build.

import { existsSync, symlinkSync } from 'node:fs'
import { fileURLToPath } from 'node:url'

const link = new URL('../../dist-tools/fuzz/dist', import.meta.url)
const build = fileURLToPath(new URL('../../dist', import.meta.url))
if (!existsSync(link)) symlinkSync(build, link, 'junction')
