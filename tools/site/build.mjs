// Builds the guide, the reference and the API into static pages in dist-site/pages/. It fails if a
// link is dead. `LYRE_SITE_BASE=/lyre/` is for a site that is not at the root of its host.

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
const UNSEARCHED = '---\nsearch: false\n---\n\n'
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
  ...filesIn('examples', /\.(ts|html|jsonc?)$/),
  ...filesIn('docs/monitoring', /\.(json|yml)$/),
]
const pages = [
  'README.md',
  'CHANGELOG.md',
  'SECURITY.md',
  'examples/greenhouse/README.md',
  ...JSON.parse(readFileSync('tools/docs/linked-pages.json', 'utf8')),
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
for (const path of pages) {
  // The specifications are for implementers, and would crowd out the guide in the search.
  const head = /^protocol\/|\/cases\.md$/.test(path) ? UNSEARCHED : ''
  const text = withSiteLinks(path, readFileSync(path, 'utf8'))
  write(path.replace(/README\.md$/, 'index.md'), head + text)
}
for (const path of listings) {
  const block = `\`\`\`\`${extname(path).slice(1)}\n${readFileSync(path, 'utf8')}\`\`\`\``
  write(`${path}.txt.md`, `${UNSEARCHED}# ${path}\n\n${block}\n`)
}
for (const path of ['docs/page.png', 'docs/recording.svg']) cpSync(path, join(SOURCE, path))
cpSync('web/page/icon.svg', join(SOURCE, 'public/icon.svg'))

if (!existsSync('tools/site/node_modules')) run('npm ci --prefix tools/site')
run('node tools/site/node_modules/vitepress/bin/vitepress.js build tools/site')
run(`typedoc --titleLink ${process.env.LYRE_SITE_BASE ?? '/'}index.html`)
console.log('The site is in dist-site/pages/. To look at it: npm start --prefix tools/site')
