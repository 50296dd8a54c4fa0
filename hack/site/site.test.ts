import assert from 'node:assert/strict'
import { test } from 'node:test'
import { createMarkdownRenderer } from 'vitepress'
import { check } from './check.ts'
import { markdown } from './markdown.ts'
import { navigationOf } from './navigation.ts'
import { parse } from './page.ts'
import { stage } from './stage.ts'

const sound = {
  'docs/README.md': '# Manual\n\nSee [the guide](guide.md).\n\n## Tasks\n\n- [Use `krop`](guide.md)\n',
  'docs/guide.md': [
    '# Guide',
    "## 1. What's in `spec.hosts[]`?",
    '## Guide',
    '<!-- generated -->',
    '[a](#1-whats-in-spechosts) [b](#guide-1) [c](../examples/db/) [d](../.ci/run) [e](https://example.org/a.md) ![f](a.svg)',
    '{{ .a }} `{{ .b }}` <name> a:b:c {x}',
    '```text\n[no link](gone.md)\n```',
  ].join('\n\n'),
  'docs/a.svg': '<svg/>',
  'examples/db/db.yaml': '# docs/guide.md#guide, not https://example.org/docs/gone.md\n```\n',
  '.ci/run': 'make',
  'main.go': 'package main',
}

const filesOf = (texts: Record<string, string>) => new Map(Object.entries(texts).map(([path, text]) => [path, Buffer.from(text)]))

await test('a sound manual passes', () => assert.deepEqual(check(filesOf(sound)), []))

for (const [path, text, problem] of [
  ['README.md', 'See\n[a](docs/gone.md)', '2: docs/gone.md does not exist'],
  ['README.md', '| a |\n|---|\n| [a](examples/d) |', '3: examples/d does not exist'],
  ['README.md', '[a](../main.go)', '1: ../main.go does not exist'],
  ['README.md', '![a](gone.svg)', '1: gone.svg does not exist'],
  ['README.md', '![a](//example.org/a.svg)', '1: //example.org/a.svg is an image on another host'],
  ['README.md', '[a](docs/guide.md#guide-2)', '1: docs/guide.md#guide-2 has no such heading'],
  ['README.md', '[a](#gone)', '1: #gone has no such heading'],
  ['README.md', '    make', '1: code must be fenced, with its language'],
  ['README.md', '- a\n  ```\n  make\n  ```', '2: code must be fenced, with its language'],
  ['docs/new.md', '# New', '1: no list in docs/README.md has this page'],
  ['charts/values.yaml', '\n# See docs/gone.md.', '2: docs/gone.md does not exist'],
  ['main.go', '"../../docs/guide.md#gone"', '1: docs/guide.md#gone has no such heading'],
] as const) {
  await test(`the check reports ${path}:${problem}`, () => assert.deepEqual(check(filesOf({ ...sound, [path]: text })), [`${path}:${problem}`]))
}

await test('the navigation has the lists of the start page', () => {
  assert.deepEqual(navigationOf(sound['docs/README.md']), [{ text: 'Tasks', collapsed: false, items: [{ text: 'Use krop', link: '/guide.md' }] }])
})

await test('the site has what links lead to', () => {
  const staged = stage(filesOf(sound))
  assert.deepEqual([...staged.keys()].sort(), [
    '/guide.md', '/index.md', '/media/a.svg', '/source/_.ci/run/index.md', '/source/examples/db/db.yaml/index.md', '/source/examples/db/index.md',
  ])
  assert.match(String(staged.get('/source/examples/db/db.yaml/index.md')), /````yaml\n.*\n```\n````/)
})

await test('a page keeps its text, links and anchors', async () => {
  const renderer = await createMarkdownRenderer('.', markdown)
  const html = renderer.render(String(stage(filesOf(sound)).get('/guide.md')), {})
  const anchors = parse(sound['docs/guide.md']).anchors.map((anchor) => `id="${anchor}"`)
  for (const part of [...anchors, 'href="/source/examples/db/"', 'href="/guide.html#guide-1"', 'src="/media/a.svg"', '&lt;name&gt; a:b:c {x}']) {
    assert.ok(html.includes(part), `${part} is missing in ${html}`)
  }
  assert.doesNotMatch(html, /\{\{|generated/)
})
