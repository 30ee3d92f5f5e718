// Shows a page of the manual, which the build copies from docs/, as in manual.html?how-to/install.md#anchor.
// It reads only the Markdown that the manual uses, and creates elements instead of HTML text, like the dashboard.

const { h } = preact

const ROOT = new URL('manual/', location.origin + location.pathname).href // Without a proxy's password, which fetch refuses.
const PAGE = /^([\w-]+\/)?[\w-]+\.md$/

/** Returns a function that converts text by rules of the form [pattern, element]. The earliest match applies. */
function parser(rules) {
  const any = new RegExp(rules.map(([pattern], i) => `(?<rule${i}>${pattern.source})`).join('|'), 'gm')
  return (text, page) => [...text.matchAll(any)].map(({ groups }) => rules.find((_, i) => groups[`rule${i}`])[1](groups, page))
}

function anchor({ image, label, target }, page) {
  const { href } = new URL(target, ROOT + page)
  if (image) return h('img', { src: href, alt: label })
  if (/^https?:/.test(target)) return h('a', { href }, inline(label, page))
  if (!href.startsWith(ROOT)) return [inline(label, page), ' (', h('code', null, target.replace(/^(\.\.\/)+|#.*/g, '')), ' in the source code)']
  return h('a', { href: (/\.md(#|$)/.test(href) ? '?' : 'manual/') + href.slice(ROOT.length) }, inline(label, page))
}

const inline = parser([
  [/(?<ticks>`+)(?<code>.+?)\k<ticks>/, ({ code }) => h('code', null, code)],
  [/(?<image>!?)\[(?<label>(?:`[^`]*`|[^\]`])+)\]\((?<target>[^)\s]+)\)/, anchor],
  [/(?<stars>\*\*?)(?<stressed>[^\s*].*?)\k<stars>/, ({ stars, stressed }, page) => h(stars === '*' ? 'i' : 'b', null, inline(stressed, page))],
  [/<a id="(?<id>[^"]+)"><\/a>/, ({ id }) => h('a', { id })],
  [/<br>/, () => h('br')],
  [/(?:\\(?=\W))?(?<text>[^][^`![*<\\]*)/, ({ text }) => text],
])

function table({ rows }, page) {
  const [head, , ...body] = rows.trim().split('\n').map(row => row.split(/(?<!\\)\|/).slice(1, -1))
  const row = (cells, type) => h('tr', null, cells.map(cell => h(type, null, inline(cell.replaceAll('\\|', '|'), page))))
  return h('table', null, h('thead', null, row(head, 'th')), h('tbody', null, body.map(cells => row(cells, 'td'))))
}

function list({ items }, page) {
  const start = parseInt(items) || undefined
  const indent = start ? /^ {1,3}/gm : /^ {1,2}/gm
  return h(start ? 'ol' : 'ul', { start }, items.split(/^(?:-|\d+\.) /m).slice(1).map(item => h('li', null, blocks(item.replace(indent, ''), page))))
}

const slug = title => title.toLowerCase().replace(/[^\w -]/g, '').replaceAll(' ', '-')

const blocks = parser([
  [/^(?<fence>```+).*\n(?<code>[^]*?)^\k<fence>$/, ({ code }) => h('pre', null, code)],
  [/^<!--[^]*?-->/, () => null],
  [/^(?<level>#+) (?<title>.+)/, ({ level, title }, page) => h(`h${level.length}`, { id: slug(title) }, inline(title, page))],
  [/(?<rows>(?:^\|.*\n?)+)/, table],
  [/(?<items>(?:^(?:-|\d+\.) .*\n*(?:^ .*\n*)*)+)/, list],
  [/(?<line>.+)/, ({ line }, page) => h('p', null, inline(line, page))],
])

/** Returns the elements of a page, given its path in docs/. */
export async function load(page) {
  const response = PAGE.test(page) && await fetch(ROOT + page)
  return response.ok ? blocks(await response.text(), page) : h('h1', null, 'The manual has no such page')
}

preact.render(await load(location.search.slice(1) || 'README.md'), document.querySelector('article'))
document.title = `${document.querySelector('h1').textContent} – serf-handler`
document.getElementById(location.hash.slice(1))?.scrollIntoView()
