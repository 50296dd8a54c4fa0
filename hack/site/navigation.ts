import type { DefaultTheme } from 'vitepress'
import { parse, startPage } from './page.ts'
import { resolve } from './repository.ts'
import { pageOf } from './stage.ts'

/** Makes a section of each heading of the start page that has a list of links. */
export function navigationOf(start: string): DefaultTheme.SidebarItem[] {
  const { links } = parse(start)
  const headings = new Set(links.flatMap((link) => link.listedUnder ?? []))
  return [...headings].map((heading, at) => ({
    text: heading,
    collapsed: at > 0,
    items: links.filter((link) => link.listedUnder === heading).map(({ text, href }) => {
      const to = resolve(startPage, href)
      return { text, link: to ? pageOf(to.path) : href }
    }),
  }))
}
