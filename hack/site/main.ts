// Checks all Markdown of the checkout, and builds the site into bin/docs. With --check, it only checks.
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { check } from './check.ts'
import { readCheckout } from './repository.ts'
import { stage } from './stage.ts'

const files = readCheckout()
const problems = check(files)
if (problems.length > 0) {
  console.error(problems.join('\n'))
  process.exitCode = 1
} else if (!process.argv.includes('--check')) {
  const pages = join(import.meta.dirname, '_pages')
  rmSync(pages, { recursive: true, force: true })
  for (const [path, content] of stage(files)) {
    mkdirSync(dirname(join(pages, path)), { recursive: true })
    writeFileSync(join(pages, path), content)
  }
  const { build } = await import('vitepress')
  await build(import.meta.dirname)
}
