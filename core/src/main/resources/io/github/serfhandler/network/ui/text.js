// Formatting of times, names and program output, and small components that all sections use.

import { html } from './html.js'
import { safe } from './model.js'
import { state } from './state.js'

const { useState } = preactHooks

export const number = count => count.toLocaleString('en')
export const plural = (count, word) => `${number(count)} ${word}${count === 1 ? '' : 's'}`
export const list = names => (names.length > 4 ? `${names.slice(0, 3).join(', ')} and ${names.length - 3} more` : names.join(', '))
export const link = (kind, name) => `#${kind}/${encodeURIComponent(name.replace(/\p{Cs}/gu, '?'))}` // Encoding throws on a lone surrogate.

// ---- Times

const DAY = new Intl.DateTimeFormat('en', { weekday: 'short', day: 'numeric', month: 'short' })
export const TIME = new Intl.DateTimeFormat('en', { hour: '2-digit', minute: '2-digit', hourCycle: 'h23' })

/** Formats a date, with the year unless it is the current one. */
export function day(time) {
  const date = new Date(time)
  return DAY.format(date) + (date.getFullYear() === new Date().getFullYear() ? '' : `, ${date.getFullYear()}`)
}

export function clock(time) {
  const isToday = new Date(time).toDateString() === new Date().toDateString()
  return (isToday ? '' : `${day(time)}, `) + TIME.format(new Date(time))
}

export function duration(millis) {
  const minutes = Math.floor(Math.max(0, millis) / 60000)
  if (minutes < 1) return 'less than a minute'
  if (minutes < 120) return `${minutes} min`
  return minutes < 48 * 60 ? `${Math.floor(minutes / 60)} h` : `${Math.floor(minutes / 1440)} days`
}

const TIMESTAMP = /\d{4}-\d\d-\d\dT[\d:.]+Z/g

/** Removes the timestamps from a message, so that the same error at two times compares as equal. */
export const withoutTimes = text => text.replace(TIMESTAMP, '')

/** Escapes a message from a node, and converts its UTC timestamps to the browser's time zone. */
export const explanation = text =>
  safe(text).replace(TIMESTAMP, time => (Date.parse(time) ? clock(time) : time))

/** Shows when something began. A missing time means that it began before serf-handler started. */
export function Since({ time }) {
  const known = time && new Date(time).getTime() // Another node can send one that is out of range.
  const at = new Date(known || state.process.started)
  const age = Date.now() - at
  return html`<span class="since" title=${at.toISOString()}>
    ${known ? 'since' : 'since before'} ${clock(at)}${age >= 60000 && ` (${duration(age)})`}</span>`
}

// ---- Elements

const circle = radius => `M8 ${8 - radius}a${radius} ${radius} 0 1 0 0 ${2 * radius}a${radius} ${radius} 0 1 0 0-${2 * radius}z`

/** Each meaning has its own shape, for colour-blind users: [accessible name, SVG path in a 16 x 16 box]. */
export const MARKS = {
  critical: ['critical', 'M5 1h6l4 4v6l-4 4H5l-4-4V5zM5.7 4.5 4.5 5.7 6.8 8l-2.3 2.3 1.2 1.2L8 9.2l2.3 2.3 1.2-1.2L9.2 8l2.3-2.3-1.2-1.2L8 6.8z'],
  warning: ['warning', 'M7.3 1h1.4l7 12.3-.7 1.2H1l-.7-1.2zM7.2 5.4V10h1.6V5.4zM7.2 11.2v1.6h1.6v-1.6z'],
  note: ['note', `${circle(7)}${circle(5.7)}M7.3 7.1v4.4h1.4V7.1zM7.3 4.5V6h1.4V4.5z`],
  well: ['', `${circle(7)}M4.3 8.3 7 11l4.8-4.8-1.1-1.1L7 8.8 5.4 7.2z`],
  fine: ['healthy', circle(4)],
  out: ['', circle(4.5) + circle(3.2)],
  done: ['', 'M2.5 8.5 6.4 12.4 13.7 5.1 12.4 3.8 6.4 9.8 3.8 7.2z'],
  tried: ['', `${circle(6)}M8 3.4a4.6 4.6 0 0 1 0 9.2z`],
}

/** The icon of a level or a state. Icons without an accessible name appear beside equivalent text. */
export function Mark({ of: kind }) {
  const [name, outline] = MARKS[kind]
  return html`<svg class=${'mark ' + kind} viewBox="0 0 16 16" ...${name ? { role: 'img', 'aria-label': name } : { 'aria-hidden': true }}>
    <path d=${outline}/></svg>`
}

export const NodeLink = ({ name, mark, word }) => html`<a class=${'chip ' + mark} href=${link('node', name)}><${Mark} of=${mark}/>${safe(name)}
  ${word && html` <span class=${'state ' + mark}>${word}</span>`}</a>`

/** The zone of a node, to follow its name; nothing if the node has none. */
export const Zone = ({ of: { zone } }) => zone !== '' && html` <span class="zone" title=${'zone ' + zone}>${zone}</span>`

/** A command to copy: one click selects it. */
export const Command = ({ text }) => html`<code class="command">${safe(text)}</code>`

/** The command at the end of a remedy, as in "undo it: serf-handler config restore shop limits". */
const COMMAND = /(?:^|: )((?:serf-handler|serf|systemctl) .+)$/

export function Remedy({ text }) {
  const command = COMMAND.exec(text)?.[1] ?? ''
  const words = text.slice(0, text.length - command.length)
  return text ? html`<p class="remedy">${explanation(words)} ${command && html`<${Command} text=${command}/>`}</p>` : null
}

/** The first items; a click shows four times as many. */
export function First({ of: items, count, as: element }) {
  const [limit, setLimit] = useState(count)
  const shown = items.length <= limit + 2 ? items.length : limit // No button for the last two.
  return html`${items.slice(0, shown).map(element)}
    ${items.length > shown && html`<li class="more"><button onClick=${() => setLimit(limit * 4)}>
      Show ${items.length > limit * 4 + 2 ? `more of ${number(items.length)}` : `all ${items.length}`}</button></li>`}`
}
