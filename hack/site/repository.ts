import { execFileSync } from 'node:child_process'
import { readFileSync, statSync } from 'node:fs'
import { join, posix } from 'node:path'
import { unescape } from 'node:querystring'
import { fileURLToPath } from 'node:url'

/** The top folder of the checkout. */
export const root = fileURLToPath(new URL('../..', import.meta.url))

/** Files by their paths from the top folder. */
export type Files = ReadonlyMap<string, Buffer>

/** Reads what a commit of the checkout would contain. A link to an ignored file would work on one machine only. */
export function readCheckout(): Files {
  const listed = execFileSync('git', ['ls-files', '-z', '--cached', '--others', '--exclude-standard'], { cwd: root, encoding: 'utf8' })
  const isFile = (path: string) => statSync(join(root, path), { throwIfNoEntry: false })?.isFile()
  return new Map(listed.split('\0').filter(isFile).sort().map((path) => [path, readFileSync(join(root, path))]))
}

/** Lists the names in a folder. The list is empty if the path is no folder. */
export function entriesOf(files: Files, folder: string): string[] {
  const prefix = folder === '.' ? '' : `${folder}/`
  const below = [...files.keys()].filter((path) => path.startsWith(prefix))
  return [...new Set(below.map((path) => path.slice(prefix.length).replace(/\/.*/, '/')))]
}

/** Resolves a link of a page. The result is undefined for another host. */
export function resolve(page: string, href: string): { path: string; anchor: string } | undefined {
  if (/^([a-z][a-z0-9+.-]*:|\/\/)/i.test(href)) return undefined
  const [path = '', anchor = ''] = href.split('#').map((part) => unescape(part))
  const folder = path.startsWith('/') ? '.' : posix.dirname(page)
  return { path: path ? posix.join(folder, path, '.') : page, anchor }
}
