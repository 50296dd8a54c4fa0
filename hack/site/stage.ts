import { posix } from 'node:path'
import { parse, startPage } from './page.ts'
import { entriesOf, type Files, resolve } from './repository.ts'

// Readers can open every file in these folders. Of the rest, the site has only what a page links to.
const browsable = /^(examples|charts|manifests)(\/|$)/

const image = /\.(svg|png|jpe?g|gif|webp)$/

const languages = ['go', 'json', 'lua', 'sh', 'ts', 'tsx', 'yaml']

/** Returns where the site has a file. The manual is at the top. VitePress would skip hidden names, and folders named dist. */
function placeOf(path: string): string {
  if (path === 'docs' || path.startsWith('docs/')) return posix.join('/', path.slice('docs'.length), '.')
  return posix.join('/source', path).replace(/\/(\.|dist\b)/g, '/_$1')
}

/** Returns the page that shows a file or a folder. A folder shares it with its README. */
export function pageOf(path: string): string {
  const place = placeOf(path.replace(/(^|\/)README\.md$/, ''))
  return place.endsWith('.md') ? place : posix.join(place, 'index.md')
}

/** Returns the input of VitePress: the start page, and everything that a reader can reach from it. */
export function stage(files: Files): Map<string, string | Buffer> {
  const staged = new Map<string, string | Buffer>()
  const reached = new Set([startPage])
  for (const path of reached) {
    const source = files.has(path) ? path : posix.join(path, 'README.md')
    const text = markdownOf(files, source)
    const isProse = source.endsWith('.md') && files.has(source)
    const settings = isProse ? { source } : { source, search: false, aside: false, next: false }
    staged.set(pageOf(source), `---\n${JSON.stringify(settings)}\n---\n\n${text}`)
    for (const link of parse(text).links) {
      const to = resolve(source, link.href)
      if (to && link.isImage) staged.set(imageOf(to.path), files.get(to.path) ?? '')
      else if (to) reached.add(to.path)
    }
  }
  return staged
}

/** Returns where the site has an image. */
export const imageOf = (path: string) => `/media${placeOf(path)}`

function markdownOf(files: Files, path: string): string {
  const text = files.get(path)?.toString()
  const { dir, base, ext } = posix.parse(path)
  if (text === undefined) return `# \`${dir}/\`\n\n${listOf(files, dir)}`
  if (base === 'README.md' && browsable.test(dir)) return `${text}\n## Files\n\n${listOf(files, dir)}`
  if (ext === '.md') return text
  if (image.test(path)) return `# \`${path}\`\n\n![${base}](${base})\n`
  let fence = '```'
  while (text.includes(fence)) fence += '`'
  return `# \`${path}\`\n\n${fence}${languages.find((name) => ext === `.${name}`) ?? 'text'}\n${text.trimEnd()}\n${fence}\n`
}

function listOf(files: Files, folder: string): string {
  const names = entriesOf(files, folder).filter((name) => name !== 'README.md')
  return names.map((name) => (browsable.test(folder) ? `- [\`${name}\`](${encodeURI(name)})\n` : `- \`${name}\`\n`)).join('')
}
