import Slugger from 'github-slugger'
import newParser, { type MarkdownIt, type StateBlock, type Token } from 'markdown-it'
import type { MarkdownRenderer } from 'vitepress'

/** The page whose lists of links are the site's navigation. */
export const startPage = 'docs/README.md'

export interface Link {
  href: string
  text: string
  line: number
  isImage: boolean
  /** The heading above the link, if the link is in a list. */
  listedUnder?: string
}

export interface Page {
  links: Link[]
  anchors: string[]
  /** The lines at which code without a language begins. */
  plainCode: number[]
}

/** Hides lines that are an HTML comment. Other HTML stays text. */
export function hideComments(parser: MarkdownIt | MarkdownRenderer): void {
  parser.block.ruler.before('paragraph', 'comment', skipComment, { alt: ['paragraph', 'blockquote'] })
}

function skipComment(state: Pick<StateBlock, 'src' | 'bMarks' | 'eMarks' | 'line'>, line: number, _end: number, silent: boolean): boolean {
  const isComment = /^<!--.*-->$/.test(state.src.slice(state.bMarks[line], state.eMarks[line]))
  if (isComment && !silent) state.line = line + 1
  return isComment
}

const markdown = newParser().use(hideComments)

const textOf = (tokens: Token[]) => tokens.map((token) => token.content).join('')

/** Finds the links, anchors and code blocks of Markdown. Anchors are those of GitHub. */
export function parse(text: string): Page {
  const page: Page = { links: [], anchors: [], plainCode: [] }
  const slugger = new Slugger()
  let line = 1
  let heading = ''
  markdown.parse(text, {}).forEach((block, at, blocks) => {
    const inline = block.children ?? []
    if (block.map) line = block.map[0] + 1
    if (block.type === 'code_block' || (block.type === 'fence' && !block.info.trim())) page.plainCode.push(line)
    if (blocks[at - 1]?.type === 'heading_open') {
      heading = textOf(inline)
      page.anchors.push(slugger.slug(heading))
    }
    const listedUnder = blocks[at - 2]?.type === 'list_item_open' ? heading : undefined
    inline.forEach((token, i) => {
      if (token.type === 'softbreak') line++
      const href = token.attrGet('href') ?? token.attrGet('src')
      if (typeof href !== 'string') return
      const end = inline.findIndex((other, j) => j > i && other.type === 'link_close')
      page.links.push({ href, text: textOf(inline.slice(i, end)), line, isImage: token.type === 'image', listedUnder })
    })
  })
  return page
}
