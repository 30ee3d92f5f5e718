// What is wrong, as serf-handler lists it, and the last changes.

import { html } from './html.js'
import { levelOf, safe } from './model.js'
import { state } from './state.js'
import { clock, day, duration, explanation, First, link, Mark, plural, Remedy, Since, TIME } from './text.js'

const FEW = 8
const FEW_PROBLEMS = 4

/** What the details of a problem or a change are about, by its kind. */
const TARGETS = {
  service: 'service', reach: 'service', node: 'node', joined: 'node', failed: 'node', left: 'node', tags: 'node', health: 'node', config: 'config',
}

const Linked = ({ text, kind, about }) =>
  about && TARGETS[kind] ? html`<a href=${link(TARGETS[kind], about)}>${safe(text)}</a>` : html`<span>${safe(text)}</span>`

/** Where a problem is. */
const Nodes = ({ names }) => {
  const named = names.slice(0, names.length > 4 ? 3 : 4)
  const others = names.length - named.length
  return html`${named.map((name, i) => html`${i > 0 && ', '}<a href=${link('node', name)}>${safe(name)}</a>`)}
    ${others > 0 && ` and ${others} more`}: `
}

/** One problem or note. All of the same severity look alike. */
function Listed(one) {
  const { severity, nodes, problem, reason, remedy, since } = one
  return html`<li class=${severity}><${Mark} of=${severity}/>
    <div class="headline"><h2>${nodes.length > 0 && html`<${Nodes} names=${nodes}/>`}<${Linked} ...${one} text=${problem}/></h2>${' '}
      <span class="quiet"><b>${severity}</b> <${Since} time=${since}/></span></div>
    ${reason && html`<p class="reason">${explanation(reason)}</p>`} <${Remedy} text=${remedy}/></li>`
}

/** What is wrong with the node, service or key of the details. */
export const ProblemsOf = ({ name, where = () => true }) =>
  html`<ul class="problems">${state.problems.filter(where).filter(({ about, nodes }) => about === name || nodes.includes(name)).map(Listed)}</ul>`

/** Since when the Serf agent is away, once that is a problem: a restart takes some seconds. */
const agentLost = () => (state.problems.some(({ kind }) => kind === 'agent') ? state.agentLost : 0)

/** When the shown state was current; 0 if it is. */
export const oldSince = () => state.lost?.since || agentLost()

export const AsOf = () => oldSince() > 0 && html`<span class="quiet">, as of ${clock(oldSince())}</span>`

/** Whether the local Serf agent does not answer, so that nobody knows the state of this node. */
export const isUnknown = node => node.key === state.process.self && agentLost() > 0

/** The answer to "is all well?", as [its mark, its words]. Notes do not count. */
export function verdict() {
  const problems = state.problems.filter(({ severity }) => severity !== 'note')
  if (state.lost) return ['critical', 'No answer']
  return problems.length > 0 ? [levelOf(problems), plural(problems.length, 'problem')] : ['well', 'All is well']
}

/** The verdict at the top, and the problems below it. */
export function Summary() {
  const { lost } = state
  const lostProblem = lost && { severity: 'critical', kind: 'agent', problem: lost.reason, nodes: [], reason: '', remedy: '', since: lost.since }
  const problems = lost ? [lostProblem, ...state.problems] : state.problems
  const [mark, words] = verdict()
  const products = new Set(state.services.map(({ product }) => product)).size
  const wasWell = lost && state.problems.every(({ severity }) => severity === 'note')
  return html`<section class="summary">
    <div class="headline"><h1 aria-live="polite"><${Mark} of=${mark}/>${words}</h1>${' '}
      <p class="quiet">${plural(state.nodes.size, 'node')}, ${plural(state.services.length, 'service')} in ${plural(products, 'product')},${' '}
        seen by ${safe(state.process.self)}</p></div>
    ${problems.length > 0 && html`<ul class="problems card"><${First} of=${problems} count=${FEW_PROBLEMS} as=${Listed}/></ul>`}
    ${oldSince() > 0 && html`<p class="stale">${wasWell && 'All was well before. '}Below is the last known state. Trying again.</p>`}
  </section>`
}

/** How often one thing has changed in the same way, or how long it took for several. */
function extent({ about, times, first, last }) {
  const length = last - first >= 60000 ? duration(last - first) : ''
  if (times > 1) return length ? `${times} times in ${length}` : `${times} times`
  return length && (about ? `several times in ${length}` : `within ${length}`)
}

function Change(change, i, all) {
  const { kind, text, about, last } = change
  const isOtherDay = day(last) !== day(all[i - 1]?.last ?? Date.now())
  return html`${isOtherDay && html`<li class="day">${day(last)}</li>`}
    <li><time title=${new Date(last).toISOString()}>${TIME.format(last)}</time>
    <span><${Linked} ...${{ kind, text, about }}/>
      ${extent(change) && html` <span class="age">${extent(change)}</span>`}</span></li>`
}

/** The problems that a search finds. */
export const Problems = ({ shown }) =>
  html`<section><h2>Problems</h2><ul class="problems card"><${First} of=${shown} count=${FEW} as=${Listed}/></ul></section>`

export const Changes = ({ shown }) => html`<section class="changes"><h2>Last changes</h2>
    ${state.changes.length === 0 && html`<p class="quiet">None since ${clock(state.process.started)}, when serf-handler started.</p>`}
    <ol><${First} of=${shown} count=${FEW} as=${Change}/></ol>
  </section>`
