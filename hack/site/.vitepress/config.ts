import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { defineConfig } from 'vitepress'
import { markdown } from '../markdown.ts'
import { navigationOf } from '../navigation.ts'
import { startPage } from '../page.ts'
import { root } from '../repository.ts'

export default defineConfig({
  title: 'krop',
  description: 'Composed APIs for kcp',
  // main.ts fills this folder. Go's tools skip it because of the underscore.
  srcDir: '_pages',
  outDir: join(root, 'bin/docs'),
  head: [['link', { rel: 'icon', href: 'data:,' }]],
  ignoreDeadLinks: 'localhostLinks',
  metaChunk: true,
  markdown,
  themeConfig: {
    sidebar: navigationOf(readFileSync(join(root, startPage), 'utf8')),
    outline: [2, 3],
    search: { provider: 'local', options: { miniSearch: { searchOptions: { combineWith: 'AND' } } } },
  },
  // The search index is one chunk, which browsers load at the first search.
  vite: { build: { chunkSizeWarningLimit: 2000 } },
})
