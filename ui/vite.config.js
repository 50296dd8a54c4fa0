import { createHash } from 'node:crypto'
import { readdirSync, readFileSync } from 'node:fs'
import { defineConfig } from 'vite'

/** Lists what the bundle was built from, so that a Go test notices a bundle that is out of date. */
const sources = {
  name: 'sources',
  generateBundle() {
    const files = ['index.html', 'package-lock.json', 'vite.config.js', ...readdirSync('src').map((file) => `src/${file}`)].sort()
    const lines = files.map((file) => `${createHash('sha256').update(readFileSync(file)).digest('hex')}  ${file}\n`)
    this.emitFile({ type: 'asset', fileName: 'SOURCES', source: lines.join('') })
  },
}

// The bundle's files have fixed names, since internal/ui serves them, and writes them into exported pages.
export default defineConfig({
  base: './',
  plugins: [sources],
  resolve: { alias: { react: 'preact/compat', 'markdown-to-jsx/react': '/src/plaintext.ts' } },
  oxc: { jsx: { runtime: 'automatic', importSource: 'preact' } },
  build: {
    outDir: '../internal/ui/dist',
    emptyOutDir: true,
    target: 'es2022',
    modulePreload: false,
    assetsInlineLimit: 0,
    license: { fileName: 'LICENSES.md' },
    rolldownOptions: {
      // 'use client' means nothing without a React server.
      onwarn: (warning, warn) => warning.code === 'MODULE_LEVEL_DIRECTIVE' || warn(warning),
      output: { comments: false, entryFileNames: 'app.js', chunkFileNames: '[name].js', assetFileNames: 'app[extname]' },
    },
  },
})
