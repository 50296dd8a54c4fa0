import { type Link, type Page, parse, startPage } from './page.ts'
import { entriesOf, type Files, resolve } from './repository.ts'

// The bundle has others' licences. Test data names pages of earlier releases, or made-up ones.
const unchecked = /^internal\/ui\/dist\/|\/testdata\/|^hack\/site\/.*\.test\.ts$/

// A page of the manual in code or charts, unless it is the end of a URL.
const mention = /(?<![\w/.-])(?:\.\.?\/)*(docs\/[\w/-]+\.md(?:#[\w-]+)?)/g

/** Returns the faults of all Markdown and of mentions of the manual, each as "file:line: problem". */
export function check(files: Files): string[] {
  const texts = [...files].filter(([path]) => !unchecked.test(path)).map(([path, content]) => [path, content.toString()] as const)
  const pages = new Map(texts.filter(([path]) => path.endsWith('.md')).map(([path, text]) => [path, parse(text)]))

  function problemOf(from: string, link: Link): string | undefined {
    const to = resolve(from, link.href)
    if (!to) return link.isImage ? 'is an image on another host' : undefined
    if (!files.has(to.path) && entriesOf(files, to.path).length === 0) return 'does not exist'
    const page = pages.get(to.path) ?? pages.get(`${to.path}/README.md`)
    return to.anchor && !page?.anchors.includes(to.anchor) ? 'has no such heading' : undefined
  }

  const problems = unlisted(pages)
  for (const [path, text] of texts) {
    const page = pages.get(path)
    for (const line of page?.plainCode ?? []) problems.push(`${path}:${line}: code must be fenced, with its language`)
    for (const link of page?.links ?? mentionsIn(text)) {
      const problem = problemOf(page ? path : '.', link)
      if (problem) problems.push(`${path}:${link.line}: ${link.href} ${problem}`)
    }
  }
  return problems
}

function mentionsIn(code: string): Link[] {
  return [...code.matchAll(mention)].map(({ 0: text, 1: href = '', index }) => (
    { href, text, line: code.slice(0, index).split('\n').length, isImage: false }
  ))
}

function unlisted(pages: Map<string, Page>): string[] {
  const links = pages.get(startPage)?.links.filter((link) => link.listedUnder) ?? []
  const listed = [startPage, ...links.map((link) => resolve(startPage, link.href)?.path)]
  const missing = [...pages.keys()].filter((path) => path.startsWith('docs/') && !listed.includes(path))
  return missing.map((path) => `${path}:1: no list in ${startPage} has this page`)
}
