// The settings of VitePress. build.mjs has copied the pages to dist-pages/.

import { readFileSync } from 'node:fs'
import { defineConfig } from 'vitepress'

const base = process.env.LYRE_SITE_BASE ?? '/'
const read = (path) => readFileSync(new URL(`../../../${path}`, import.meta.url), 'utf8')

/** The menu has the sections and pages of the table of contents in this folder. */
function menuOf(folder) {
  const [, ...sections] = read(`${folder}/README.md`).split(/^## /m)
  return sections.map((section) => ({
    text: section.slice(0, section.indexOf('\n')),
    collapsed: false,
    items: Array.from(section.matchAll(/^\| \[(.+?)\]\(([a-z-]+)\.md\)/gm), ([, text, name]) => ({
      text,
      link: `/${folder}/${name}`,
    })),
  }))
}

/** The anchors of GitHub, which the pages link to. */
const slugify = (heading) =>
  heading
    .toLowerCase()
    .replaceAll(/[^\w -]/g, '')
    .replaceAll(' ', '-')

/** Vue would take `{{ value }}` in a piece of code for a template. */
function keepBraces(markdown) {
  markdown.renderer.rules.code_inline = (tokens, index) =>
    `<code v-pre>${markdown.utils.escapeHtml(tokens[index].content)}</code>`
}

// biome-ignore lint/style/noDefaultExport: VitePress reads it.
export default defineConfig({
  title: 'Lyre',
  description: JSON.parse(read('package.json')).description,
  base,
  head: [
    ['link', { rel: 'icon', href: `${base}icon.svg` }],
    ['style', {}, read('tools/site/.vitepress/layout.css')],
  ],
  // The index of the search is one large file, which is loaded only for a search.
  vite: { build: { chunkSizeWarningLimit: 2_000 } },
  srcDir: 'dist-pages',
  outDir: '../../dist-site/pages',
  cacheDir: 'dist-pages/.cache',
  markdown: {
    html: false,
    attrs: { disable: true },
    linkify: false,
    anchor: { slugify },
    languageAlias: { abnf: 'ini' },
    config: keepBraces,
  },
  themeConfig: {
    search: { provider: 'local', options: { detailedView: true } },
    outline: [2, 3],
    nav: [
      { text: 'Guide', link: '/docs/guide/', activeMatch: '/docs/guide/' },
      { text: 'Reference', link: '/docs/reference/', activeMatch: '/docs/reference/' },
      // TypeDoc writes these pages, so the router must not look for them.
      { text: 'API', link: '/api/index.html', target: '_self' },
      { text: JSON.parse(read('package.json')).version, link: '/CHANGELOG' },
    ],
    sidebar: { '/docs/reference/': menuOf('docs/reference'), '/': menuOf('docs/guide') },
  },
})
