import { slug } from 'github-slugger'
import type { MarkdownOptions, MarkdownRenderer } from 'vitepress'
import { hideComments } from './page.ts'
import { resolve } from './repository.ts'
import { imageOf, pageOf } from './stage.ts'

/** Makes VitePress read Markdown as GitHub does, without its own extensions. */
export const markdown: MarkdownOptions = {
  html: false,
  attrs: { disable: true },
  anchor: { slugify: (heading) => slug(heading) },
  config: (parser) => void parser.disable(['emoji', 'snippet']).use(hideComments).use(keepBraces).use(linkWithinSite),
}

// Vue would evaluate {{ }}.
function keepBraces({ renderer: { rules } }: MarkdownRenderer): void {
  for (const type of ['text', 'code_inline', 'code_block']) {
    const render = rules[type]
    if (render) rules[type] = (...args) => render(...args).replaceAll('{{', '&#123;&#123;')
  }
}

function linkWithinSite(parser: MarkdownRenderer): void {
  parser.core.ruler.after('inline', 'site-links', (state) => {
    const source = (state.env as { frontmatter?: { source?: string } }).frontmatter?.source
    for (const token of state.tokens.flatMap((block) => block.children ?? [])) {
      const href = token.attrGet('href') ?? token.attrGet('src')
      const to = source && href && resolve(source, href)
      if (!to) continue
      if (token.type === 'image') token.attrSet('src', imageOf(to.path))
      else token.attrSet('href', pageOf(to.path) + (to.anchor && `#${to.anchor}`))
    }
  })
}
