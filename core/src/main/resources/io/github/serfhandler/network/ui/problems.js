// The problems that serf-handler reports, and the recent changes.

import { html } from './html.js'
import { grouped, isOfService, levelOf, safe } from './model.js'
import { state } from './state.js'
import { clock, day, duration, explanation, First, link, list, Mark, number, plural, Remedy, Since, TIME, withoutTimes } from './text.js'

const FEW = 8
const FEW_PROBLEMS = 4
const GROUP_MILLIS = 60000

/** The details panel that a problem or a change links to, by its kind. */
const TARGETS = {
  service: 'service', reach: 'service', node: 'node', joined: 'node', failed: 'node', left: 'node', tags: 'node', health: 'node', config: 'config', rollout: 'config', zone: 'service',
}

const Linked = ({ text, kind, about }) =>
  about && TARGETS[kind] ? html`<a href=${link(TARGETS[kind], about)}>${explanation(text)}</a>` : html`<span>${explanation(text)}</span>`

/** The nodes that a problem affects. */
const Nodes = ({ names }) => {
  const named = names.slice(0, names.length > 4 ? 3 : 4)
  const others = names.length - named.length
  return html`${named.map((name, i) => html`${i > 0 && ', '}<a href=${link('node', name)}>${safe(name)}</a>`)}
    ${others > 0 && ` and ${others} more`}: `
}

/** One problem or note. Its style depends only on its severity. */
function Listed(one) {
  const { severity, nodes, problem, reason, remedy, since } = one
  return html`<li class=${severity}><${Mark} of=${severity}/>
    <div class="headline"><h2>${nodes.length > 0 && html`<${Nodes} names=${nodes}/>`}<${Linked} ...${one} text=${problem}/></h2>${' '}
      <span class="quiet"><b>${severity}</b> <${Since} time=${since}/></span></div>
    ${reason && html`<p class="reason">${explanation(reason)}</p>`} <${Remedy} text=${remedy}/></li>`
}

/** The problems of the node, service or key in the details panel. */
export const ProblemsOf = ({ name, where = () => true }) =>
  html`<ul class="problems">${state.problems.filter(where).filter(({ about, nodes }) => about === name || nodes.includes(name)).map(Listed)}</ul>`

/** Returns when the Serf agent became unavailable; 0 until that is reported as a problem, which allows for a restart. */
const agentLost = () => (state.problems.some(({ kind }) => kind === 'agent') ? state.agentLost : 0)

/** Returns when the displayed state became stale; 0 if it is current. */
export const oldSince = () => state.lost?.since || agentLost()

export const AsOf = () => oldSince() > 0 && html`<span class="quiet">, as of ${clock(oldSince())}</span>`

/** Returns whether this is the local node and its Serf agent does not respond, so that its state is unknown. */
export const isUnknown = node => node.key === state.process.self && agentLost() > 0

/** Returns the overall status as [mark, text]. Notes do not affect it. */
export function verdict() {
  const problems = state.problems.filter(({ severity }) => severity !== 'note')
  if (state.lost) return ['critical', 'No response']
  return problems.length > 0 ? [levelOf(problems), plural(problems.length, 'problem')] : ['well', 'All is well']
}

const wasDrained = node => node.problems.some(({ code }) => code === 'drained_node_down')

/** Returns why a failed or missing node does not count as a problem. */
function excuse(node) {
  if (wasDrained(node)) return 'This is not a problem, because the services there were drained first, as for a reboot.'
  return node.problems.length > 0 ? 'This is only a note; see below.' : 'This is reported as a problem if it lasts more than a few seconds.'
}

/** Explains the failed and missing nodes while the overall status is "All is well". */
const Unavailable = () => [...grouped([...state.nodes.values()].filter(node => node.isAway), excuse)].map(([why, nodes]) =>
  html`<p class="unavailable quiet">${list(nodes.map(node => node.name))} ${nodes.length > 1 ? 'are' : 'is'} unavailable. ${why}</p>`)

/** Returns the problems, the most severe first, except that a note about a likely cause follows the first problem of its service. */
function ordered() {
  const causes = grouped(state.problems.filter(({ code }) => code === 'failed_after_change'), ({ about }) => about)
  return [...new Set(state.problems.flatMap(one => [one, ...(isOfService(one) && causes.get(one.about) || [])]))]
}

/** Returns the problems that the summary shows without a click. */
export const topProblems = isBrief => (state.lost ? [] : ordered().slice(0, isBrief ? 1 : FEW_PROBLEMS))

/** The overall status, and the list of problems and notes below it. A brief summary lists only the most severe one. */
export function Summary({ isBrief }) {
  const { lost } = state
  const lostProblem = lost && { severity: 'critical', kind: 'agent', problem: lost.reason, nodes: [], reason: '', remedy: '', since: lost.since }
  const problems = lost ? [lostProblem, ...ordered()] : ordered()
  const [mark, words] = verdict()
  const products = new Set(state.services.map(({ product }) => product)).size
  const notes = lost ? 0 : problems.filter(({ severity }) => severity === 'note').length
  const wasWell = lost && state.problems.every(({ severity }) => severity === 'note')
  return html`<section class="summary">
    <div class="headline"><h1 aria-live="polite"><${Mark} of=${mark}/>${words}${notes > 0 && `, ${plural(notes, 'note')}`}</h1>${' '}
      <p class="quiet">${plural(state.nodes.size, 'node')}, ${plural(state.services.length, 'service')} in ${plural(products, 'product')},${' '}
        seen by ${safe(state.process.self)}</p></div>
    ${mark === 'well' && html`<${Unavailable}/>`}
    ${problems.length > 0 && html`<ul class="problems card"><${First} of=${isBrief ? problems.slice(0, 1) : problems} count=${FEW_PROBLEMS} as=${Listed}/>
      ${isBrief && problems.length > 1 && html`<li class="more"><a href="#">${number(problems.length - 1)} more in the overview</a></li>`}</ul>`}
    ${oldSince() > 0 && html`<p class="stale">${wasWell && 'All was well at the last update. '}The last known state is shown below. Retrying.</p>`}
  </section>`
}

/** Returns the length of the period that an entry describes. */
const extent = ({ first, last }) => last - first >= 1000 ? `(${duration(last - first)})` : ''

/** Returns what an entry says about its node; empty for other entries. */
const statement = ({ text, about, subject = about }) => (about !== subject && text.startsWith(about) ? text.slice(about.length) : '')

/** Returns what the entries of a group share. That of an instance has the form "NODE: TRANSITION: CAUSE; CONSEQUENCE". */
const cause = change => (change.kind === 'health' && /^: .+?: ([^;]+)/.exec(statement(change))?.[1]) || statement(change)

/**
 * Groups the entries of one minute that have the same subject and cause, such as one error on all instances of a service.
 * A group ends at another cause and at a configuration change, so that the order of cause and effect stays visible.
 */
function groupChanges(changes) {
  const groups = []
  const open = new Map() // By subject.
  for (const change of changes) {
    if (['config', 'rollout'].includes(change.kind)) open.clear()
    const key = extent(change) ? '' : withoutTimes(cause(change))
    let group = open.get(change.subject)
    if (!key || group?.key !== key || group.entries[0].last - change.last > GROUP_MILLIS) {
      group = { key, entries: [] }
      groups.push(group.entries)
      if (statement(change)) open.set(change.subject, group)
    }
    group.entries.push(change)
  }
  return groups
}

/** Several entries as one sentence, which can be expanded. */
function Group({ entries }) {
  const oldest = entries.at(-1)
  const isSame = new Set(entries.map(one => withoutTimes(statement(one)))).size === 1
  const nodes = list([...new Set(entries.map(({ about }) => about))].sort())
  return html`${explanation(nodes + (isSame ? statement(oldest) : `: ${oldest.subject}: ${cause(oldest)}`))}
    <details><summary>${entries.length} entries</summary>${entries.map(one => html`<p><${Linked} ...${one}/></p>`)}</details>`
}

function Change(entries, i, all) {
  const [change] = entries
  const { last } = change
  const isOtherDay = day(last) !== day(all[i - 1]?.[0].last ?? Date.now())
  return html`${isOtherDay && html`<li class="day">${day(last)}</li>`}
    <li><time title=${new Date(last).toISOString()}>${TIME.format(last)}</time>
    <div>${entries.length > 1 ? html`<${Group} entries=${entries}/>` : html`<${Linked} ...${change}/>`}
      ${extent(change) && html` <span class="age">${extent(change)}</span>`}</div></li>`
}

/** The problems that match a search. */
export const Problems = ({ shown }) =>
  html`<section><h2>Problems</h2><ul class="problems card"><${First} of=${shown} count=${FEW} as=${Listed}/></ul></section>`

export const Changes = ({ shown, count = FEW }) => html`<section class="changes"><h2>Recent changes</h2>
    ${state.changes.length === 0 && html`<p class="quiet">No changes since serf-handler started (${clock(state.process.started)}).</p>`}
    <ol class="card"><${First} of=${groupChanges(shown)} count=${count} as=${Change}/></ol>
  </section>`
