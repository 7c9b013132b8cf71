// Builds the guide, the reference and the API into static pages in dist-site/pages/. It fails if a link is dead.
// `LYRE_SITE_BASE=/lyre/` is for a site that is not at the root of its host.

import { execSync } from 'node:child_process'
import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { dirname, extname, join } from 'node:path/posix'

/** VitePress wants its pages below its own packages. */
const SOURCE = 'tools/site/dist-pages'
const run = (command) => execSync(command, { stdio: 'inherit' })
const filesIn = (folder, ending) =>
  readdirSync(folder, { recursive: true })
    .map((name) => join(folder, name.replaceAll('\\', '/')))
    .filter((path) => ending.test(path))

function write(path, text) {
  mkdirSync(dirname(join(SOURCE, path)), { recursive: true })
  writeFileSync(join(SOURCE, path), text)
}

/** The pages link to these files as they do in a checkout. Each becomes a page that shows it. */
const listings = [
  'LICENSE',
  ...filesIn('examples', /\.(ts|html|json)$/),
  ...filesIn('docs/monitoring', /\.(json|yml)$/),
]
const pages = [
  'README.md',
  'CHANGELOG.md',
  'SECURITY.md',
  ...['docs/guide', 'docs/reference', 'protocol'].flatMap((folder) => filesIn(folder, /\.md$/)),
]

function withSiteLinks(path, text) {
  return text.replaceAll(/(?<=\]\()[^)#:]+(?=[)#])/g, (target) =>
    listings.includes(join(dirname(path), target))
      ? `${target}.txt.md`
      : target.replace(/README\.md$/, 'index.md'),
  )
}

for (const folder of [SOURCE, 'dist-site']) rmSync(folder, { recursive: true, force: true })
for (const path of pages)
  write(path.replace(/README\.md$/, 'index.md'), withSiteLinks(path, readFileSync(path, 'utf8')))
for (const path of listings) {
  const block = `\`\`\`\`${extname(path).slice(1)}\n${readFileSync(path, 'utf8')}\`\`\`\``
  write(`${path}.txt.md`, `---\nsearch: false\n---\n\n# ${path}\n\n${block}\n`)
}
for (const path of ['docs/page.png', 'docs/recording.svg']) cpSync(path, join(SOURCE, path))

if (!existsSync('tools/site/node_modules')) run('npm ci --prefix tools/site')
run('node tools/site/node_modules/vitepress/bin/vitepress.js build tools/site')
run('typedoc')
console.log('The site is in dist-site/pages/. To look at it: npm start --prefix tools/site')
